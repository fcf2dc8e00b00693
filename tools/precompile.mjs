/**
 * Writes the code cache of the command's script for the V8 version and the flags of this process. A cache holds only
 * the functions that have run, so some everyday commands run first, against a stand-in for a node.
 */
import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { CACHE, compile, evaluate } from '../dist/cli/precompiled.js';

const COMMANDS = [['work', 'list'], ['work', 'add'], ['status']];
/** An empty page, and the outcome of a write. */
const ANSWER = JSON.stringify({ items: [], cursor: null, facts: [{ client: 1 }] });

function discard() {
  return new Writable({ write: (_chunk, _encoding, done) => done() });
}

const server = createServer((_request, response) => response.end(ANSWER));
await once(server.listen(0, '127.0.0.1'), 'listening');
const env = { QUORATE_URL: `127.0.0.1:${server.address().port}` };

const script = compile();
const { run } = evaluate(script);
for (const words of COMMANDS) await run(words, { stdout: discard(), stderr: discard(), env });

const file = fileURLToPath(CACHE);
writeFileSync(`${file}.new`, script.createCachedData());
renameSync(`${file}.new`, file);
process.exit();
