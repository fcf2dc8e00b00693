/** Commands that read the directory of a stopped node leave it as it was, and nothing beside it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { PROGRAM } from '../../support/processes/quorate-command.ts';

test('neither a reader that has seen enough nor a key that ends the command leaves a clone behind', async () => {
  const folder = await temporaryFolder();
  const directory = join(folder, 'data');
  const node = await startNode({ directory });
  const commands = Array.from({ length: 1_000 }, (_, n) => ({
    type: 'acquire_lock',
    data: { name: `lock-${n}`, owner: 'o'.repeat(100) },
  }));
  await connect(node.url).request({
    method: 'POST',
    path: '/v1/commands/batch',
    body: { commands },
  });
  await node.stop();

  const words = [PROGRAM, 'log', 'dump', '--data-dir', directory, '-o', 'json'];
  const clones = (): string[] => readdirSync(folder).filter((name) => name.includes('clone'));
  const dump = () => spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'ignore'] });

  const paged = dump();
  await once(paged.stdout, 'data');
  paged.stdout.destroy();
  await once(paged, 'exit');
  expect(clones()).toEqual([]);

  for (const [signal, code] of Object.entries({ SIGINT: 130, SIGTERM: 143, SIGHUP: null })) {
    const ended = dump();
    // Without a pause, so that the signal comes in the instant in which the clone is made.
    const deadline = Date.now() + 60_000;
    while (clones().length === 0) expect(Date.now()).toBeLessThan(deadline);
    ended.kill(signal as NodeJS.Signals);
    expect(await once(ended, 'exit')).toEqual([code, code === null ? signal : null]);
    expect(clones()).toEqual([]);
  }
});
