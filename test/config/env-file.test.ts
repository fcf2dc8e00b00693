/** Settings files of `NAME=value` lines. */
import { expect, test } from 'vitest';
import { quorate } from '../cli/command.ts';
import { configOf, problemsOf, readSettings } from './settings-files.ts';

const CONF = `# written by the setup script
NODE_ID=a
export P2P_PORT="8771"  # mapped
SSH_PORT=22
RINGRIFT_DIR=/opt/it's
COORDINATOR_URL=http://localhost:8770
P2P_PEERS=b@localhost,\\
c@localhost:1:2
RINGRIFT_P2P_VOTERS=a
RINGRIFT_P2P_VOTERS='a,
  b'
QUORATE_LOG_LEVEL = warn
`;

test.each(['\n', '\r\n'])(
  'the file is read as a shell reads it, with line ends %j',
  async (end) => {
    expect(await readSettings({ conf: CONF.replaceAll('\n', end) })).toMatchObject({
      config: {
        nodeId: 'a',
        port: 8771,
        logLevel: 'warn',
        cluster: { voters: ['a', 'b'], peers: [{ id: 'b' }, { id: 'c' }] },
      },
      ignored: { without_effect: ['COORDINATOR_URL'], unknown: [] },
    });
  },
);

test('the environment wins over the file, and a prefix over none', async () => {
  expect((await configOf({ conf: CONF, env: { RINGRIFT_P2P_PORT: '1' } })).port).toBe(1);
  expect((await configOf({ conf: `RINGRIFT_P2P_PORT=2\n${CONF}` })).port).toBe(2);
});

test('errors name the variable or the line, and show no line of the file', async () => {
  expect(await problemsOf({ conf: 'P2P_PORT=$PORT\nsecret text\nQUORATE_DATA_DIRS=x' })).toEqual([
    'line 2 of node.conf is neither NAME=value nor a comment; the file is read, not run by a shell',
    'QUORATE_DATA_DIRS in node.conf is no setting; did you mean this?',
    'P2P_PORT in node.conf is "$PORT", which is not a whole number from 0 to 65535',
  ]);
});

test('--port is --p2p-port, and the two exclude each other', async () => {
  const { out } = await quorate(['config', '--port', '8779', '-o', 'json']);
  expect(JSON.parse(out)).toContainEqual(
    expect.objectContaining({ name: 'QUORATE_P2P_PORT', value: '8779' }),
  );
  expect((await quorate(['config', '--port', '1', '--p2p-port', '2'])).exit).toBe(2);
});
