/**
 * Errors of the log. Each has a code and a one-line message that ends with a suggested remedy. This module translates
 * the error texts of LevelDB and the operating system, and no other module parses them.
 */

export type LogErrorCode =
  | 'foreign-store'
  | 'in-use'
  | 'read-only'
  | 'no-space'
  | 'newer-format'
  | 'damaged'
  | 'closed'
  | 'io';

/** A fatal storage error. The node cannot continue with this log, and exits with `message` as its last log line. */
export class LogError extends Error {
  override readonly name = 'LogError';
  readonly code: LogErrorCode;

  constructor(code: LogErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** The remedy that is appended to messages about damage. */
const REMEDY = '`quorate log repair` writes what can be proved to a new directory';

/** Returns a `damaged` error. `finding` describes the damage, and the remedy is appended to it. */
export function damageError(finding: string, options?: ErrorOptions): LogError {
  return new LogError('damaged', `${finding}; ${REMEDY}`, options);
}

/** Returns the message of an error without the advice to run a repair. Used by the repair itself. */
export function findingOf(error: unknown): string {
  return toLogError(error).message.replace(`; ${REMEDY}`, '');
}

/** Reports whether `error` means that stored data is corrupt. */
export function isDamage(error: unknown): error is LogError {
  return error instanceof LogError && error.code === 'damaged';
}

/** The requested entries were trimmed. This error is not fatal: the reader can restart at `oldest` or at `snapshot`. */
export class Compacted extends Error {
  override readonly name = 'Compacted';
  /** The oldest index that can still be read. */
  readonly oldest: number;
  /** The index of the newest snapshot, if there is one. */
  readonly snapshot: number | undefined;

  constructor(oldest: number, snapshot: number | undefined) {
    super(`entries below ${oldest} were trimmed`);
    this.oldest = oldest;
    this.snapshot = snapshot;
  }
}

interface Symptom {
  readonly codes: readonly string[];
  readonly fault: LogErrorCode;
  readonly says: string;
}

const DISK_FAILED: Symptom = {
  codes: ['LEVEL_IO_ERROR', 'EIO'],
  fault: 'io',
  says: 'the disk failed; check the system log, then start the node again',
};

const SYMPTOMS: readonly Symptom[] = [
  DISK_FAILED,
  {
    codes: ['LEVEL_LOCKED'],
    fault: 'in-use',
    says: 'another process has this log open; stop it first, or use another data directory',
  },
  {
    codes: ['ENOSPC', 'EDQUOT'],
    fault: 'no-space',
    says: 'the disk is full; free space or enlarge it, then start the node again',
  },
  {
    codes: ['EROFS', 'EACCES', 'EPERM'],
    fault: 'read-only',
    says: 'the data directory cannot be written; make it writable for this user, then start again',
  },
  {
    codes: ['EEXIST', 'ENOTDIR'],
    fault: 'io',
    says: 'there is a file in place of a directory; move it away, or use another data directory',
  },
  {
    codes: ['EMFILE', 'ENFILE'],
    fault: 'io',
    says: 'no file descriptors are left; raise the limit (ulimit -n), then start the node again',
  },
  {
    codes: ['LEVEL_CORRUPTION', 'EBADMSG', 'EUCLEAN'],
    fault: 'damaged',
    says: `the store is damaged; ${REMEDY}`,
  },
  {
    codes: [
      'LEVEL_DATABASE_NOT_OPEN',
      'LEVEL_ITERATOR_NOT_OPEN',
      'LEVEL_SNAPSHOT_NOT_OPEN',
      'LEVEL_BATCH_NOT_OPEN',
      'LEVEL_ABORTED',
    ],
    fault: 'closed',
    says: 'the log is closed',
  },
];

const BY_CODE = new Map(
  SYMPTOMS.flatMap((symptom) => symptom.codes.map((code) => [code, symptom] as const)),
);

/**
 * Maps strerror texts to error codes. LevelDB reports a system error as `IO error: <path>: <strerror>`, without the
 * errno. Only the end of the message is matched, because the path may contain any of these texts.
 */
const SYSTEM_ERRORS: Readonly<Record<string, string>> = {
  'No space left on device': 'ENOSPC',
  'Disk quota exceeded': 'EDQUOT',
  'Read-only file system': 'EROFS',
  'Permission denied': 'EACCES',
  'Operation not permitted': 'EPERM',
  'File exists': 'EEXIST',
  'Not a directory': 'ENOTDIR',
  'Too many open files': 'EMFILE',
  'Too many open files in system': 'ENFILE',
  'Bad message': 'EBADMSG',
  'Structure needs cleaning': 'EUCLEAN',
};

/** Wraps a store or file system error in a LogError. Returns a LogError unchanged. */
export function toLogError(error: unknown): LogError {
  if (error instanceof LogError) return error;
  const { fault, says } = symptomOf(error) ?? DISK_FAILED;
  return new LogError(fault, `${says} (${joinMessages(error)})`, { cause: error });
}

/**
 * Classifies an error by its innermost known cause. `Database failed to open`, for example, wraps the specific error.
 */
function symptomOf(error: unknown): Symptom | undefined {
  if (!(error instanceof Error)) return undefined;
  return symptomOf(error.cause) ?? BY_CODE.get(codeOf(error));
}

/** Linux error codes for which Node 20 has no name. */
const UNNAMED: Readonly<Record<string, string>> = {
  'Unknown system error -74': 'EBADMSG',
  'Unknown system error -117': 'EUCLEAN',
  'Unknown system error -122': 'EDQUOT',
};

/** Returns the code of an error, such as `EIO`, or '' if it has none. */
export function codeOf(error: Error): string {
  const code = 'code' in error ? String(error.code) : '';
  const named =
    code === 'LEVEL_IO_ERROR'
      ? SYSTEM_ERRORS[error.message.slice(error.message.lastIndexOf(': ') + 2)]
      : UNNAMED[code];
  return named ?? code;
}

/** Joins the messages of an error and its causes. LevelDB's own message is in the cause. */
function joinMessages(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const code = 'code' in error ? `${String(error.code)}: ` : '';
  const cause = error.cause === undefined ? '' : `: ${joinMessages(error.cause)}`;
  return `${code}${error.message}${cause}`;
}
