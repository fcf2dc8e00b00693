import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { type Pages, readPages } from '../../../src/log/leveldb/unreadable.ts';

test('of a file with a bad sector, every other page is read', async () => {
  const whole = await readFile(import.meta.filename);
  const bytes = Buffer.concat([whole, Buffer.alloc(3 * 4_096, 'x')]);
  const losing = (code: string): Pages =>
    ({
      stat: () => Promise.resolve({ size: bytes.length }),
      read: (into: Buffer, _start: number, length: number, at: number) => {
        if (at === 4_096) return Promise.reject(Object.assign(new Error('read'), { code }));
        bytes.copy(into, 0, at, at + length);
        return Promise.resolve({ bytesRead: length, buffer: into });
      },
    }) as unknown as Pages;
  const left = Buffer.from(bytes);
  left.fill(0, 4_096, 8_192);
  // The last two are EBADMSG and EUCLEAN as Node 20 reports them.
  for (const code of ['EIO', 'Unknown system error -74', 'Unknown system error -117'])
    expect((await readPages(losing(code))).equals(left)).toBe(true);
  await expect(readPages(losing('EACCES'))).rejects.toThrow('read');
});
