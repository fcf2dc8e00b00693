/**
 * What can go wrong with a log, said in one line each: a code for programs, a sentence for people that
 * ends in what they can do. The words of LevelDB and of the operating system are read here and nowhere
 * else.
 */

export type FaultCode =
  | 'foreign-store'
  | 'in-use'
  | 'read-only'
  | 'no-space'
  | 'newer-format'
  | 'damaged'
  | 'closed'
  | 'io';

/** A fault of the store. The node cannot go on with this log; it ends with `message` as its last line. */
export class LogFault extends Error {
  override readonly name = 'LogFault';
  readonly code: FaultCode;

  constructor(code: FaultCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** What a person does about damage. */
const REMEDY = '`quorate log repair` writes what can be proved to a new directory';

/** @param finding what is wrong with the log, without what can be done about it */
export function damaged(finding: string, options?: ErrorOptions): LogFault {
  return new LogFault('damaged', `${finding}; ${REMEDY}`, options);
}

/** What is wrong, without what can be done about it: for who is just doing that. */
export function findingOf(error: unknown): string {
  return faultOf(error).message.replace(`; ${REMEDY}`, '');
}

/** The disk gave back something else than was written. */
export function isDamage(error: unknown): error is LogFault {
  return error instanceof LogFault && error.code === 'damaged';
}

/** The entries asked for were trimmed. Not a fault: the reader starts again at `oldest` or at `snapshot`. */
export class Compacted extends Error {
  override readonly name = 'Compacted';
  /** The oldest index that can still be read. */
  readonly oldest: number;
  /** The index of the newest snapshot, where there is one. */
  readonly snapshot: number | undefined;

  constructor(oldest: number, snapshot: number | undefined) {
    super(`entries below ${oldest} were trimmed`);
    this.oldest = oldest;
    this.snapshot = snapshot;
  }
}

interface Symptom {
  readonly codes: readonly string[];
  readonly fault: FaultCode;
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
 * LevelDB reports an error of the system as `IO error: <path>: <strerror>`, without its number. Only the end counts: a path
 * may hold any of these words.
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

/** Names an error of the store or the file system. A fault that has its name keeps it. */
export function faultOf(error: unknown): LogFault {
  if (error instanceof LogFault) return error;
  const { fault, says } = symptomOf(error) ?? DISK_FAILED;
  return new LogFault(fault, `${says} (${wordsOf(error)})`, { cause: error });
}

/** The innermost cause says most: `Database failed to open` has a code of its own, and one with the reason inside. */
function symptomOf(error: unknown): Symptom | undefined {
  if (!(error instanceof Error)) return undefined;
  return symptomOf(error.cause) ?? BY_CODE.get(codeOf(error));
}

/** Node 20 has no names for these errors of Linux. */
const UNNAMED: Readonly<Record<string, string>> = {
  'Unknown system error -74': 'EBADMSG',
  'Unknown system error -117': 'EUCLEAN',
  'Unknown system error -122': 'EDQUOT',
};

/** The code of an error, such as `EIO`; '' where it has none. */
export function codeOf(error: Error): string {
  const code = 'code' in error ? String(error.code) : '';
  const named =
    code === 'LEVEL_IO_ERROR'
      ? SYSTEM_ERRORS[error.message.slice(error.message.lastIndexOf(': ') + 2)]
      : UNNAMED[code];
  return named ?? code;
}

/** The messages of an error and of what caused it, which is where LevelDB puts its own. */
function wordsOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const code = 'code' in error ? `${String(error.code)}: ` : '';
  const cause = error.cause === undefined ? '' : `: ${wordsOf(error.cause)}`;
  return `${code}${error.message}${cause}`;
}
