/** Reads the text of a file of items, or of stdin. */
import { createReadStream } from 'node:fs';
import { findUndecodableLine, textOf } from '../../../config/text-file.ts';
import { CommandError, EXIT } from '../../terminal/exit.ts';
import type { Faults } from './faults.ts';

const MIB_MAX = 256;

/** Files that are no text, by their first bytes. */
const BINARY = [
  [/^(?:504b0304|d0cf11e0)/, 'this is a workbook or an archive; save the sheet as "CSV UTF-8"'],
  [/^1f8b/, 'this is gzip; pass it through `zcat FILE | quorate work add --file -`'],
] as const;

/** Returns the text with `\n` as its only line break. The path `-` stands for stdin. */
export async function readSource(path: string, faults: Faults): Promise<string> {
  const bytes = await readBytes(path === '-' ? process.stdin : createReadStream(path)).catch(
    (error: NodeJS.ErrnoException) => {
      const cause = error.code === undefined ? error.message : `${error.code}; check the path`;
      throw new CommandError(EXIT.usage, `${faults.file} cannot be read: ${cause}`);
    },
  );
  const binary = BINARY.find(([start]) => start.test(bytes.toString('hex', 0, 4)));
  if (binary !== undefined) faults.fail(1, binary[1]);
  const line = findUndecodableLine(bytes);
  if (line !== undefined)
    faults.fail(line, 'the text is not UTF-8; save it as "CSV UTF-8", or convert it with iconv');
  // Files that were joined have a byte order mark for each part. DOS ends a file with Ctrl-Z.
  return textOf(bytes)
    .replaceAll(/\r\n?/g, '\n')
    .replaceAll(/^\uFEFF+/gm, '')
    .replace(/\cZ$/, '');
}

async function readBytes(stream: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of stream) {
    size += chunk.length;
    if (size > MIB_MAX * 2 ** 20) throw new Error(`it has more than ${MIB_MAX} MiB; split it`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
