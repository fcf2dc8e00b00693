/** Decompresses request bodies and parses them as JSON. */
import { isUtf8 } from 'node:buffer';
import { gunzipSync } from 'node:zlib';
import { type JsonRead, readJson } from '../../base/json.ts';
import { validationProblem, problem, type Problem } from '../wire/problem.ts';
import { type Body, BODY_BYTES_MAX } from './endpoint.ts';

/** The error for a body that cannot be decompressed. */
export class UnreadableBodyError extends Error {
  readonly problem: Problem;

  constructor(found: Problem) {
    super(found.detail);
    this.problem = found;
  }
}

/** Parses a body, or returns undefined if it is empty. The raw bytes are kept for the idempotency fingerprint. */
export function bodyOf(bytes: Buffer): Body | undefined {
  if (bytes.length === 0) return undefined;
  // UTF-16 without a byte order mark can be valid UTF-8, but JSON never contains zero bytes.
  const isText = isUtf8(bytes) && !bytes.subarray(0, 2).includes(0);
  const json: JsonRead = isText
    ? readJson(bytes.toString())
    : { kind: 'malformed', detail: describeEncodingError(bytes), path: [] };
  return { bytes, json };
}

const GZIP_MAGIC = '1f8b';

function describeEncodingError(bytes: Buffer): string {
  if (bytes.toString('hex', 0, 2) === GZIP_MAGIC)
    return 'the body is gzip, not UTF-8 text; send the header Content-Encoding: gzip';
  return bytes.subarray(0, 4).includes(0)
    ? 'the text is UTF-16 or UTF-32, not UTF-8; encode it as UTF-8'
    : 'the text is not UTF-8; encode it as UTF-8';
}

const unchanged = (bytes: Buffer): Buffer => bytes;

const DECODERS: ReadonlyMap<string, (bytes: Buffer) => Buffer> = new Map([
  ['', unchanged],
  ['identity', unchanged],
  // Some HTTP libraries send the character set as the Content-Encoding.
  ['utf-8', unchanged],
  ['gzip', gunzipBody],
  ['x-gzip', gunzipBody],
]);

/**
 * Decompresses a body.
 * @param encoding the value of the `Content-Encoding` header
 * @throws UnreadableBodyError if the encoding is unsupported, or the body is corrupt or too large.
 */
export function decodeBody(bytes: Buffer, encoding = ''): Buffer {
  const decode = DECODERS.get(encoding.toLowerCase());
  if (decode !== undefined) return decode(bytes);
  const detail = `Content-Encoding is ${encoding}; send the body as gzip or uncompressed`;
  throw new UnreadableBodyError(problem('unsupported-media-type', detail));
}

/** Decompresses synchronously. The output is capped at the body limit, so this takes less time than parsing it. */
function gunzipBody(bytes: Buffer): Buffer {
  try {
    return gunzipSync(bytes, { maxOutputLength: BODY_BYTES_MAX });
  } catch (error) {
    throw new UnreadableBodyError(problemOf(error as NodeJS.ErrnoException));
  }
}

function problemOf({ code, message }: NodeJS.ErrnoException): Problem {
  if (code === 'ERR_BUFFER_TOO_LARGE')
    return problem(
      'too-large',
      `a body has at most ${BODY_BYTES_MAX} bytes once it is decompressed; split it`,
    );
  const detail = `the body is not gzip (${message}); compress it, or leave out Content-Encoding`;
  return validationProblem([{ pointer: '', code: 'malformed', detail }]);
}
