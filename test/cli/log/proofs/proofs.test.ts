/** Checkpoints and proofs on a standalone node, through the command line. */
import { cp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { decodeEntry, encodeCommand } from '../../../../src/log/format/command.ts';
import { splitFrames, stampFrame } from '../../../../src/log/format/frame.ts';
import { blockOf, encodeBlock } from '../../../../src/log/store/block.ts';
import { MAIN, startSigning, write } from '../../../protocols/checkpoints/signing-node.ts';
import { until } from '../../../support/condition.ts';
import { temporaryFolder } from '../../../support/folder.ts';
import { asked, quorate } from '../../command.ts';
import { tamper } from '../written-directory.ts';

const log = (...words: string[]) => quorate(['log', ...words]);

/** A node with entries, and files with its checkpoint and its key. */
async function signed(entries: number, flags = {}) {
  const folder = await temporaryFolder();
  const [data, kept, keys, proof] = ['data', 'kept', 'keys', 'proof'].map((name) =>
    join(folder, name),
  ) as [string, string, string, string];
  const running = await startSigning(data, flags);
  await write(running.node, entries);
  expect(await log('checkpoint', '--url', running.url, '--out', kept)).toMatchObject({ exit: 0 });
  await writeFile(keys, (await log('public-key', '--url', running.url)).out);
  return { ...running, folder, data, kept, keys, proof };
}

/** Gives one entry another actor, with fresh checksums. */
function forgeActor(directory: string, forged: number): Promise<void> {
  return tamper(directory, 'block', ([key, value]) => {
    const frames = splitFrames(blockOf(key, value).frames).map((frame) => {
      const { term, index, at, ...command } = decodeEntry(frame);
      if (index !== forged) return frame;
      const other = encodeCommand({ ...command, actor: 'bob' });
      stampFrame(other, { term, index, at });
      return other;
    });
    return encodeBlock(key, frames, Buffer.concat(frames).length);
  });
}

test('a proof is checked without a node, however it was saved, and fails if anything in it changes', async () => {
  const { private_key, public_key } = await asked(['log', 'new-key', '--name', 'fleet']);
  const { node, url, keys, proof } = await signed(20, { CHECKPOINT_KEY: String(private_key) });
  const text = (await log('prove', '12', '--url', url)).out;
  expect((await log('prove', '99', '--url', url)).err).toMatch(/no entry 99 yet/);
  await node.stop();
  expect(await readFile(keys, 'utf8')).toBe(`${String(public_key)}\n`);
  await writeFile(keys, `\uFEFF# ours\r\n${String(public_key)} \r\n`);
  const check = async (content: string | Buffer) => {
    await writeFile(proof, content);
    return log('check-proof', proof, '--keys', keys);
  };
  const windows = `\uFEFF${text.replaceAll('\n', '\r\n')}`;
  for (const content of [text, text.trim(), windows, Buffer.from(windows, 'utf16le')])
    expect((await check(content)).out).toMatch(/entry +12, acquire_lock[^]*actor +ana/);

  const extra = /^extra (.*)$/m.exec(text)![1]!;
  const otherActor = Buffer.from(atob(extra).replaceAll('ana', 'bob'), 'latin1').toString('base64');
  const wrong: readonly (readonly [string, number, RegExp])[] = [
    [text.replace(extra, otherActor), 1, /proves nothing/],
    [text.replace('index 11', 'index 10'), 1, /proves nothing/],
    [text.replace('/main@0/', '/other@0/'), 1, /signature of fleet\S+ is wrong/],
    [text.replace('— fleet', '— mallory'), 1, /no key of --keys has signed/],
    [text.replace('—', '?'), 2, /was not saved as UTF-8/],
    [text.slice(0, 300), 2, /ends before its checkpoint/],
    ['', 2, /it is empty/],
  ];
  for (const [content, exit, cause] of wrong)
    expect(await check(content)).toMatchObject({
      exit,
      out: '',
      err: expect.stringMatching(cause),
    });
});

test('another actor with fresh checksums passes a plain verify, and fails against an earlier checkpoint', async () => {
  const { node, data, kept, keys } = await signed(600);
  await node.stop();
  const verify = ['verify', '--checkpoint', kept, '--keys', keys];
  expect(await log(...verify, '--data-dir', data)).toMatchObject({ exit: 0 });
  await forgeActor(data, 300);
  expect(await log('verify', '--data-dir', data)).toMatchObject({ exit: 0 });
  const found = { exit: 4, out: expect.stringMatching(/does NOT match.*entries 257 to 512/) };
  expect(await log(...verify, '--data-dir', data)).toMatchObject(found);

  // The stored hashes still lead to the signed root, and are not believed.
  const restarted = await startSigning(data);
  expect(await log(...verify, '--url', restarted.url)).toMatchObject(found);
  expect((await log('prove', '300', '--url', restarted.url)).err).toMatch(/257 to 512 has changed/);
  await restarted.node.stop();

  // The forger has the key and lets the node sign the changed log.
  await rm(join(data, 'checkpoints', 'main'), { recursive: true });
  const { url } = await startSigning(data);
  const before = await readFile(kept, 'utf8');
  expect(await log('checkpoint', '--url', url, '--extends', kept, '--out', kept)).toMatchObject({
    exit: 1,
    err: expect.stringMatching(/does not continue.*It was changed/),
  });
  expect(await readFile(kept, 'utf8')).toBe(before);
  expect(await log(...verify, '--url', url)).toMatchObject({ exit: 4 });
});

test('a node does not sign a log whose end differs from the tree that it stored', async () => {
  const { node, data } = await signed(20);
  await node.stop();
  await forgeActor(data, 10);
  const { url } = await startSigning(data);
  expect((await log('checkpoint', '--url', url)).err).toMatch(
    /has changed since this node hashed it/,
  );
});

test('outcomes that a killed node had not stored are decided again', async () => {
  const { node, data, kept } = await signed(300);
  await node.main.snapshots.take();
  await write(node, 10);
  await log('checkpoint', '--url', node.url, '--extends', kept, '--out', kept);
  await node.stop();
  await tamper(data, 'page', ([, value], at) => (at === 0 ? value : undefined));
  expect(await asked(['log', 'verify', '--data-dir', data, '--checkpoint', kept])).toMatchObject({
    checkpoint: { result: 'matches', last: node.main.machine.position.index },
  });
});

test('the tree survives trimming and restarts, and the oldest kept entry has a proof', async () => {
  const flags = { LOG_RETENTION: '200 entries' };
  const { node, url, data, kept, keys, proof, folder } = await signed(30, flags);
  await write(node, 870);
  await node.main.snapshots.take();
  const { first } = node.log.bounds(MAIN);
  expect(first).toBeGreaterThan(600);
  expect(await log('verify', '--url', url, '--checkpoint', kept)).toMatchObject({
    exit: 1,
    out: expect.stringMatching(/all entries of the checkpoint were trimmed/),
  });
  await node.stop();

  const again = await startSigning(data, flags);
  const newer = join(folder, 'newer');
  expect((await log('checkpoint', '--url', again.url, '--out', newer)).out).toMatch(/entries 1 to/);
  await log('prove', String(first), '--url', again.url, '--out', proof);
  expect(await log('check-proof', proof, '--keys', keys)).toMatchObject({ exit: 0 });
  expect((await log('prove', '5', '--url', again.url)).err).toMatch(/were trimmed/);
  const matches = { exit: 0, out: expect.stringContaining(`entries ${first} to`) };
  expect(await log('verify', '--url', again.url, '--checkpoint', newer)).toMatchObject(matches);
  await again.node.stop();
  expect(await log('verify', '--data-dir', data, '--checkpoint', newer)).toMatchObject(matches);

  // Without its files, as after an upgrade, the tree begins at the oldest entry and says so.
  await rm(join(data, 'checkpoints'), { recursive: true });
  expect(await log('verify', '--data-dir', data, '--checkpoint', newer)).toMatchObject({ exit: 1 });
  const upgraded = await startSigning(data, flags);
  expect(await asked(['log', 'checkpoint', '--url', upgraded.url, '--out', newer])).toMatchObject({
    first,
  });
  expect(await log('verify', '--url', upgraded.url, '--checkpoint', newer)).toMatchObject(matches);
});

test('a log that is trimmed up to the end of a page still has a digest and a checkpoint', async () => {
  const { node, url } = await signed(0, { LOG_RETENTION: '50 entries' });
  await write(node, 400);
  await node.main.snapshots.take();
  await write(node, 512 - node.main.machine.position.index);
  expect(node.log.bounds(MAIN).first).toBeGreaterThan(256);
  expect(await node.main.history.digestAt(512)).toBe(node.main.machine.digest());
  expect(await asked(['log', 'checkpoint', '--url', url])).toMatchObject({ first: 1, last: 512 });
});

test('a log restored from a copy signs under another origin, and continues only checkpoints that the copy has', async () => {
  const { node, data, kept, folder } = await signed(20);
  await node.stop();
  const [copy, lost] = [join(folder, 'copy'), join(folder, 'lost')];
  await cp(data, copy, { recursive: true });
  const original = await startSigning(data);
  await write(original.node, 5);
  const { origin } = await asked(['log', 'checkpoint', '--url', original.url, '--out', lost]);
  await original.node.stop();
  await cp(join(data, 'checkpoints'), join(copy, 'checkpoints'), { recursive: true });

  const restored = await startSigning(copy, { RESTORED: 'true' });
  await write(restored.node, 10);
  const continued = await asked(['log', 'checkpoint', '--url', restored.url, '--extends', kept]);
  expect(continued).toMatchObject({ exit: 0, origin: expect.not.stringContaining(String(origin)) });
  expect((await log('checkpoint', '--url', restored.url, '--extends', lost)).err).toMatch(
    /It was restored/,
  );
});

test('a group has checkpoints and proofs, also after it was sealed and its name was reused', async () => {
  const { node, client, url, data, kept, keys, proof } = await signed(0);
  const group = 'job/7';
  const { incarnation } = await client.groups.create({ id: group, kind: 'job' });
  await client.propose('acquire_lock', { name: 'l', owner: 'ana', ttl_seconds: 60 }, { group });
  await log('checkpoint', '--url', url, '--group', group, '--out', kept);
  const { index } = await client.groups.seal(group);
  await until('the seal is recorded', async () => !(await client.groups.sealed().next()).done);
  await client.groups.create({ id: group, kind: 'job' });

  expect(
    await asked(['log', 'checkpoint', '--url', url, '--extends', kept, '--out', kept]),
  ).toMatchObject({ group, incarnation, last: index });
  await log(
    'prove',
    String(index),
    '--url',
    url,
    '--group',
    `${group}@${incarnation}`,
    '--out',
    proof,
  );
  expect((await log('check-proof', proof, '--keys', keys)).out).toMatch(
    /group job\/7@\d+[^]*, seal/,
  );
  expect(await log('verify', '--url', url, '--checkpoint', kept)).toMatchObject({ exit: 0 });
  await node.stop();
  expect(await log('verify', '--data-dir', data, '--checkpoint', proof)).toMatchObject({ exit: 0 });
});
