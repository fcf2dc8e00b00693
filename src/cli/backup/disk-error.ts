/** Converts file system write errors into messages for the user. */
import { codeOf } from '../../log/format/log-error.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';

const REASONS: Readonly<Record<string, string>> = {
  ENOSPC: 'the disk is full; free space, or name a directory on another disk',
  EDQUOT: 'your disk quota is used up; free space, or name another directory',
  EROFS: 'the file system is read-only',
  EACCES: 'you have no permission to write there',
  ENOENT: 'its directory does not exist',
  EIO: 'the disk failed',
};

/** Wraps a known file system error in a CommandError. Returns any other error unchanged. */
export function wrapDiskError(path: string, error: unknown): unknown {
  const reason = error instanceof Error ? REASONS[codeOf(error)] : undefined;
  return reason === undefined
    ? error
    : new CommandError(
        EXIT.disk,
        `${path} cannot be written: ${reason}; check the directory, its permissions and its free space`,
      );
}
