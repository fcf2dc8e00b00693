/** What a person is told where a file or directory cannot be written. */
import { codeOf } from '../../log/format/fault.ts';
import { CommandFault, EXIT } from '../terminal/exit.ts';

const REASONS: Readonly<Record<string, string>> = {
  ENOSPC: 'the disk is full; free space, or name a directory on another disk',
  EDQUOT: 'your disk quota is used up; free space, or name another directory',
  EROFS: 'the file system is read-only',
  EACCES: 'you have no permission to write there',
  ENOENT: 'its directory does not exist',
  EIO: 'the disk failed',
};

/** The error in words, where it is one of the disk; any other stays what it is. */
export function diskFault(path: string, error: unknown): unknown {
  const reason = error instanceof Error ? REASONS[codeOf(error)] : undefined;
  return reason === undefined
    ? error
    : new CommandFault(
        EXIT.disk,
        `${path} cannot be written: ${reason}; check the directory, its permissions and its free space`,
      );
}
