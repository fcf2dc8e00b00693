/**
 * Builds and validates the access configuration of the HTTP interface. Listening beyond loopback requires tokens. It
 * also requires TLS, unless HTTP_TLS=off declares that a proxy or an overlay network encrypts the traffic.
 */
import { isLoopback } from '../protocols/transport/address.ts';
import { SETTINGS, type SettingName, type SettingValues } from './settings.ts';
import type { SettingError } from './setting.ts';
import type { HttpTlsFiles } from './tls-files.ts';

export interface HttpConfig {
  /** Path of the tokens file. If undefined, requests need no token. */
  readonly tokensFile: string | undefined;
  readonly anonymous: 'reader' | undefined;
  /** Host names of this node. */
  readonly names: readonly string[];
  /** The origins whose pages may use the API. */
  readonly origins: readonly string[];
  /** If undefined, the node serves plain HTTP. */
  readonly tls: HttpTlsFiles | undefined;
}

export function httpOf(values: SettingValues): HttpConfig {
  const { NODE_ID, HOST, ADVERTISE_HOST = HOST, HTTP_NAMES: names = [] } = values;
  return Object.freeze({
    tokensFile: values.AUTH_TOKENS_FILE,
    anonymous: values.HTTP_ANONYMOUS,
    names: Object.freeze([...new Set([...names, NODE_ID, HOST, ADVERTISE_HOST])]),
    origins: Object.freeze(values.HTTP_ORIGINS ?? []),
    tls: tlsIn(values),
  });
}

/** Returns the TLS files, if configured. HTTP_TLS=off overrides a configured certificate. */
function tlsIn(values: SettingValues): HttpTlsFiles | undefined {
  const { HTTP_TLS_CERT: cert, HTTP_TLS_KEY: key, HTTP_TLS } = values;
  if (cert === undefined || key === undefined) return undefined;
  return HTTP_TLS === 'off' ? undefined : Object.freeze({ cert, key });
}

/** Returns an error for each inconsistent combination of HTTP settings. */
export function checkHttpSettings(values: SettingValues): readonly SettingError[] {
  return CHECKS.flatMap((find) => find(values) ?? []);
}

type Check = (values: SettingValues) => SettingError | undefined;

const checkTokens: Check = ({ HOST, AUTH_TOKENS_FILE }) =>
  isLoopback(HOST.toLowerCase()) || AUTH_TOKENS_FILE !== undefined
    ? undefined
    : settingError(
        'HOST',
        `is ${HOST}; without access tokens, a node listens on loopback only`,
        'AUTH_TOKENS_FILE',
      );

const checkEncryption: Check = (values) =>
  isLoopback(values.HOST.toLowerCase()) || tlsIn(values) !== undefined || values.HTTP_TLS === 'off'
    ? undefined
    : {
        name: 'HOST',
        problem: `is ${values.HOST}, where others could read the tokens in transit; set a certificate, or HTTP_TLS=off if a proxy or an overlay network encrypts the traffic`,
        example: `${example('HTTP_TLS_CERT')} ${example('HTTP_TLS_KEY')}`,
      };

const checkTlsComplete: Check = ({ HTTP_TLS_CERT: cert, HTTP_TLS_KEY: key }) => {
  if ((cert === undefined) === (key === undefined)) return undefined;
  const name = cert === undefined ? 'HTTP_TLS_CERT' : 'HTTP_TLS_KEY';
  return settingError(name, 'is not set; TLS needs both a certificate and its key', name);
};

const checkAnonymousRole: Check = ({ HTTP_ANONYMOUS, AUTH_TOKENS_FILE }) =>
  HTTP_ANONYMOUS === undefined || AUTH_TOKENS_FILE !== undefined
    ? undefined
    : settingError(
        'HTTP_ANONYMOUS',
        'has no effect without AUTH_TOKENS_FILE: every client on this machine can do everything',
        'AUTH_TOKENS_FILE',
      );

/**
 * Requires nodes to authenticate if clients need tokens. Without a secret, nodes are trusted by their loopback address.
 * Behind a proxy every client has a loopback address and could impersonate a node.
 */
const checkPeerAuthentication: Check = (values) => {
  const isProven = isAnySet(values.CLUSTER_SECRET, values.CLUSTER_TLS_KEY);
  if (values.AUTH_TOKENS_FILE === undefined || !isOfCluster(values) || isProven) return undefined;
  const problem = 'is not set; if clients need tokens, other nodes must prove their identity';
  return settingError('CLUSTER_SECRET', problem, 'CLUSTER_SECRET');
};

function isOfCluster({ PEERS, JOIN, RAFT_PORT }: SettingValues): boolean {
  return isAnySet(PEERS, JOIN, RAFT_PORT);
}

function isAnySet(...values: readonly unknown[]): boolean {
  return values.some((value) => value !== undefined);
}

const CHECKS: readonly Check[] = [
  checkTokens,
  checkEncryption,
  checkTlsComplete,
  checkAnonymousRole,
  checkPeerAuthentication,
];

function settingError(name: SettingName, problem: string, remedy: SettingName): SettingError {
  return { name, problem, example: example(remedy) };
}

function example(name: SettingName): string {
  return `QUORATE_${name}=${SETTINGS[name].example}`;
}
