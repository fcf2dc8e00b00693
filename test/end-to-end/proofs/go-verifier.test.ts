/** Go's `sumdb` packages, from Debian's golang-golang-x-mod-dev, judge what a node signs and serves. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { derivePrivateKey } from '../../../src/log/proofs/note.ts';
import { startSigning, write } from '../../protocols/checkpoints/signing-node.ts';
import { temporaryFolder } from '../../support/folder.ts';

const GOPATH = '/usr/share/gocode';
const HAS_GO = existsSync('/usr/bin/go') && existsSync(join(GOPATH, 'src/golang.org/x/mod/sumdb'));
const KEY = derivePrivateKey('fleet.example', Buffer.alloc(32, 7));

async function judge(cases: readonly object[]): Promise<readonly string[]> {
  const env = {
    GOPATH,
    GO111MODULE: 'off',
    GOPROXY: 'off',
    CGO_ENABLED: '0',
    GOCACHE: join(tmpdir(), 'quorate-go-cache'),
  };
  const source = join(import.meta.dirname, 'verifier.go');
  const running = promisify(execFile)('/usr/bin/go', ['run', source], {
    env: { ...env, PATH: process.env['PATH'] },
  });
  running.child.stdin?.end(
    JSON.stringify(cases.map((each) => ({ key: KEY.publicKey.text, ...each }))),
  );
  return (await running).stdout.trim().split('\n');
}

function flip(base64: string, at: number): string {
  const bytes = Buffer.from(base64, 'base64');
  bytes[at] = bytes[at]! ^ 1;
  return bytes.toString('base64');
}

function withLine(text: string, at: number, change: (line: string) => string): string {
  const lines = text.split('\n');
  return lines.with(at, change(lines.at(at)!)).join('\n');
}

test.skipIf(!HAS_GO)(
  'Go accepts signatures, tiles and proofs, and rejects each altered one',
  async () => {
    const { node, client, url } = await startSigning(await temporaryFolder(), {
      CHECKPOINT_KEY: KEY.text,
    });
    const checkpoints: string[] = [];
    for (const size of [7, 256, 257, 512, 900]) {
      await write(node, size - node.main.machine.position.index);
      checkpoints.push(await client.proofs.checkpoint());
    }
    const checkpoint = checkpoints.at(-1)!;
    const sizeOf = (text: string): number => Number(text.split('\n')[1]);
    const consistent = await Promise.all(
      checkpoints.map(async (older) => ({
        kind: 'consistency',
        older,
        checkpoint,
        ...(await client.proofs.consistency({ from: sizeOf(older), to: sizeOf(checkpoint) })),
      })),
    );
    const proofs = await Promise.all(
      [1, 256, 257, 768, 769, 900].map((index) => client.proofs.prove(index)),
    );
    await client.groups.create({ id: 'job/7', kind: 'job' });
    await client.propose(
      'acquire_lock',
      { name: 'l', owner: 'ana', ttl_seconds: 60 },
      { group: 'job/7' },
    );
    const tiles = { kind: 'tiles', checkpoint, prefix: `${url}/v1/tlog` };
    const right = [
      { kind: 'signer', checkpoint, key: KEY.text },
      ...checkpoints.map((each) => ({ ...tiles, checkpoint: each })),
      {
        ...tiles,
        checkpoint: await client.proofs.checkpoint({ group: 'job/7' }),
        prefix: `${url}/v1/groups/job%2F7/tlog`,
      },
      ...consistent,
      ...proofs.map((proof) => ({ kind: 'inclusion', proof })),
    ];

    const [proof, grown] = [proofs[2]!, consistent[2]!];
    const inclusion = (at: number, change: (line: string) => string) => ({
      kind: 'inclusion',
      proof: withLine(proof, at, change),
    });
    const wrong: readonly (readonly [object, RegExp])[] = [
      [inclusion(1, (line) => `extra ${flip(line.slice(6), 60)}`), /invalid transparency proof/],
      [inclusion(2, () => 'index 255'), /invalid transparency proof/],
      [inclusion(5, (line) => flip(line, 0)), /invalid transparency proof/],
      [inclusion(-4, (line) => flip(line, 0)), /invalid signature/],
      [
        { ...grown, hashes: grown.hashes.with(1, flip(grown.hashes[1]!, 0)) },
        /invalid transparency proof/,
      ],
      [{ ...grown, older: checkpoints[1] }, /invalid transparency proof/],
      [{ ...tiles, altered: '0/001' }, /inconsistent tile|not that of its leaf/],
      [{ ...tiles, altered: '1/000.p/3' }, /inconsistent tile/],
      [{ ...tiles, altered: 'entries/002' }, /not that of its leaf/],
      [
        { ...tiles, key: derivePrivateKey('fleet.example', Buffer.alloc(32)).publicKey.text },
        /no verifiable signatures/,
      ],
    ];
    expect(await judge([...right, ...wrong.map(([each]) => each)])).toEqual([
      ...right.map(() => 'ok'),
      ...wrong.map(([, reason]) => expect.stringMatching(reason)),
    ]);
  },
);
