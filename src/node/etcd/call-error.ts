/** Turns the failure of a gRPC call into an error that names the member, the cause and the remedy. */
import { status } from '@grpc/grpc-js';
import { EtcdError, type EtcdErrorKind } from '../../protocols/etcd/etcd-store.ts';

/** The status of a failed call. */
export interface Failure {
  readonly code: status;
  readonly details: string;
}

type Cause = readonly [details: RegExp, kind: EtcdErrorKind, explanation: string];

/** The codes of gRPC are too coarse, and differ between versions of etcd. The first matching text decides. */
const CAUSES: readonly Cause[] = [
  [
    /database space exceeded/,
    'no_space',
    'is out of space; compact and defragment it, then run `etcdctl alarm disarm`',
  ],
  [
    /request is too large|message larger than max/,
    'too_large',
    'refuses a request as too large; leave --max-request-bytes at 1572864 or more',
  ],
  [
    /too many operations/,
    'too_large',
    'refuses a transaction as too long; leave --max-txn-ops at 128 or more',
  ],
  [/lease not found/, 'no_lease', 'has ended the lease'],
  [
    /authentication failed/,
    'denied',
    'refuses the user or the password; correct ETCD_USER or ETCD_PASSWORD_FILE',
  ],
  [/user name is empty/, 'denied', 'requires a user; set ETCD_USER and ETCD_PASSWORD_FILE'],
  [
    /permission denied/,
    'denied',
    'denies permission; grant it with `etcdctl role grant-permission ROLE --prefix readwrite PREFIX`, for the value of ETCD_PREFIX',
  ],
  [
    /alert (?:bad certificate|certificate|unknown ca|handshake failure)/,
    'denied',
    'refuses the client certificate; set ETCD_TLS_CERT and ETCD_TLS_KEY to a valid one that its --trusted-ca-file has signed',
  ],
  [
    /self.signed certificate|unable to (?:verify|get)|certificate signature failure/,
    'denied',
    'has a certificate of an unknown authority; set ETCD_TLS_CA to the authority that signed it',
  ],
  [
    /does not match certificate/,
    'denied',
    'has a certificate for another name; write a name from the certificate in ETCD_ENDPOINTS',
  ],
  [
    /certificate (?:has expired|is not yet valid)/,
    'denied',
    'has a certificate that is not valid now; renew it, or correct the clock',
  ],
  [
    /wrong version number|packet length too long|before secure TLS connection/,
    'unavailable',
    'does not answer with TLS; if it has none, write http:// in ETCD_ENDPOINTS and remove the ETCD_TLS_ settings',
  ],
  [/ECONNREFUSED/, 'unavailable', 'refuses the connection; start etcd, or correct ETCD_ENDPOINTS'],
  [
    /Name resolution failed/,
    'unavailable',
    'has a name that cannot be resolved; correct ETCD_ENDPOINTS',
  ],
  [
    /EHOSTUNREACH|ENETUNREACH|ETIMEDOUT/,
    'unavailable',
    'cannot be reached; check the network and ETCD_ENDPOINTS',
  ],
  [/no leader/, 'unavailable', 'has no leader; a majority of its members must run'],
  [
    /No connection established|unknown service|HTTP status code/,
    'unavailable',
    'does not accept the connection; check that this is its client port, whether it needs https://, and whether it needs ETCD_TLS_CERT',
  ],
  [
    /Deadline exceeded|timed out/i,
    'unavailable',
    'did not answer in time; check the member, its disk and the network',
  ],
];

const OTHER: Cause = [/^/, 'unavailable', 'did not complete a request'];

/** grpc-js begins the details like this if it had no connection on which to send the request. */
const UNSENT = /^(?:No connection established|Name resolution failed)/;
const STALE_TOKEN = /invalid auth token|revision (?:of auth store|in header) is old|name is empty/;

export class CallError extends EtcdError {
  /** The text of etcd or of grpc-js. */
  readonly details: string;
  /** The request never left this process, so another member can be tried without the risk of applying it twice. */
  readonly isUnsent: boolean;
  /** etcd refused the request without applying it, and a new login may help. */
  readonly needsLogin: boolean;

  constructor(endpoint: string, { code, details }: Failure) {
    const [, kind, explanation] = CAUSES.find(([text]) => text.test(details)) ?? OTHER;
    super(kind, `etcd at ${endpoint} ${explanation} (${shorten(details)})`);
    this.details = details;
    this.isUnsent = UNSENT.test(details);
    this.needsLogin = code === status.UNAUTHENTICATED || STALE_TOKEN.test(details);
  }
}

/** The preambles, timestamps, addresses and source locations that grpc-js and OpenSSL put around the cause. */
const NOISE = [
  /^No connection established\. Last error: (?:Error(?: \[\w+\])?: )?/,
  /\.? ?Resolution note:.*$/s,
  / \(\d{4}-\d\d-\d\dT[^)]*\)/,
  /^.*:SSL routines:[^:]*:/,
  /:\.\.\/deps\/openssl.*$/s,
  /(?<=^Deadline exceeded).*$/s,
];

function shorten(details: string): string {
  const cause = NOISE.reduce((text, noise) => text.replace(noise, ''), details);
  return cause
    .replaceAll(/\p{Cc}+/gu, ' ')
    .trim()
    .slice(0, 300);
}

/** Reports whether etcd refused a call with a text that contains `words`. */
export function isRefusal(error: unknown, words: string): boolean {
  return error instanceof CallError && error.details.includes(words);
}
