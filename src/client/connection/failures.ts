/** Classifies failed attempts: whether the request was sent, whether a server responded, and what the caller can do. */
import { ProxyError } from '../../base/env-proxy.ts';
import { parseProblem, QuorateError } from './errors.ts';
import { DeadlineError } from './deadlines.ts';

/** Error codes which mean that no connection was established. */
const NOT_CONNECTED: ReadonlySet<string> = new Set([
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'UND_ERR_CONNECT_TIMEOUT',
  'bad port',
]);

/** Error codes of certificate verification. A server is listening, but no request was sent to it. */
const UNTRUSTED: ReadonlySet<string> = new Set([
  'SELF_SIGNED_CERT_IN_CHAIN',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'CERT_HAS_EXPIRED',
  'CERT_NOT_YET_VALID',
  'ERR_TLS_CERT_ALTNAME_INVALID',
]);
const TRUST_IT = 'name the file of its authority in NODE_EXTRA_CA_CERTS';

/** Reports whether an attempt that failed with this error was certainly not sent. */
export function isNeverSent(error: unknown): boolean {
  if (error instanceof ProxyError) return !error.mayBeSent;
  const reason = reasonOf(error);
  return NOT_CONNECTED.has(reason) || UNTRUSTED.has(reason);
}

/** Reports whether the server presented an untrusted certificate. */
export function isUntrusted(reason: string): boolean {
  return UNTRUSTED.has(reason);
}

/** Returns the code of a network error, or its message if it has no code. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { code, cause } = error as NodeJS.ErrnoException;
  return code ?? (cause === undefined ? error.message : reasonOf(cause));
}

/** Wraps a network error or timeout in an `unreachable` error. Returns a QuorateError unchanged. */
export function toQuorateError(url: string, error: unknown): QuorateError {
  if (error instanceof QuorateError) return error;
  return new QuorateError({
    code: 'unreachable',
    detail: describeFailure(url, error),
    cause: error,
  });
}

function describeFailure(url: string, error: unknown): string {
  if (error instanceof ProxyError) return `${url} is not reached: ${error.message}`;
  const reason = error instanceof DeadlineError ? error.message : reasonOf(error);
  return UNTRUSTED.has(reason)
    ? `${url} shows a certificate that is not trusted here (${reason}); ${TRUST_IT}`
    : `${url} does not answer (${reason}); check that the node runs and that the address is right`;
}

/**
 * A node sends this when a link stalls between the connection and the request. Every release gives it the code
 * `validation-failed`, but the request was not at fault and must be retried.
 */
const REQUEST_TIMEOUT = 'the request did not arrive in time';
/** The statuses with which a proxy reports a stalled request or an unreachable node. */
const LINK_STATUSES: ReadonlySet<number> = new Set([408, 502, 503, 504]);

/** Parses an error response, which may come from a proxy instead of a node. */
export function parseErrorResponse(url: string, status: number, text: string): QuorateError {
  const found = parseProblem(tryParseJson(text));
  if (found === undefined) return unexpectedResponseError(url, status);
  if (!found.detail.startsWith(REQUEST_TIMEOUT)) return found;
  return new QuorateError({ code: 'unreachable', detail: `${url} answers that ${found.detail}` });
}

export function unexpectedResponseError(url: string, status: number): QuorateError {
  const code = LINK_STATUSES.has(status) ? 'unreachable' : 'not-understood';
  const detail = `${url} answers ${status}, but not as a Quorate node does; check the address`;
  return new QuorateError({ code, status, detail });
}

/** Parses JSON. Returns undefined if the text is not valid JSON. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

export function connectionEndedError(url: string): QuorateError {
  return new QuorateError({ code: 'unreachable', detail: `${url} ended the connection` });
}
