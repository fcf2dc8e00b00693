/** The digest of a running node, and that of an independent replay of its directory. */
import assert from 'node:assert/strict';
import { connect } from '../../../src/client/client.ts';
import { quorate } from './quorate-command.ts';

export interface DigestAt {
  readonly index: number;
  readonly digest: string;
}

export async function digestOf(url: string): Promise<DigestAt> {
  const { position, digest } = await connect(url).cluster.status();
  return { index: position.index, digest };
}

/** Runs `quorate log replay` on the directory, up to `index` if one is given. */
export async function offlineDigest(directory: string, index?: number): Promise<DigestAt> {
  const end = index === undefined ? [] : ['--until', String(index)];
  const words = ['log', 'replay', '--data-dir', directory, '-o', 'json', ...end];
  const { code, stdout, stderr } = await quorate(...words);
  assert.equal(code, 0, `${stdout}${stderr}`);
  const replayed = JSON.parse(stdout) as Readonly<Record<string, unknown>>;
  return { index: Number(replayed['index']), digest: String(replayed['digest']) };
}
