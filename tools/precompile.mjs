/**
 * Writes the code caches of the command's scripts for the V8 version and the flags of this process. A cache holds only
 * the functions that have run, so every script is loaded first, and some commands run against a stand-in for a node.
 * Other commands use the same caches, and compile the few functions that only they call.
 */
import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { Archive, CACHES, ENTRY, ScriptLoader, SCRIPTS } from '../dist/cli/precompiled.js';

const COMMANDS = ['--help', 'work list', 'work add', 'status', 'check', 'config', 'log stat'];
/** An empty page, and the outcome of a write. */
const ANSWER = JSON.stringify({ items: [], cursor: null, facts: [{ client: 1 }] });

function discard() {
  return new Writable({ write: (_chunk, _encoding, done) => done() });
}

const server = createServer((_request, response) => response.end(ANSWER));
await once(server.listen(0, '127.0.0.1'), 'listening');
const env = { QUORATE_URL: `127.0.0.1:${server.address().port}` };

const scripts = new Archive(SCRIPTS);
const loader = new ScriptLoader(scripts);
const places = Array.from({ length: scripts.count }, (_, place) => place);
for (const place of places) loader.load(String(place));
const { run } = loader.load(ENTRY);
for (const command of COMMANDS)
  await run(command.split(' '), { stdout: discard(), stderr: discard(), env });

const caches = places.map((place) => loader.compiled.get(place).createCachedData());
const file = fileURLToPath(CACHES);
writeFileSync(`${file}.new`, Archive.encode(caches));
renameSync(`${file}.new`, file);
process.exit();
