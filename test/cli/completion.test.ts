/** `quorate completion`: what the shells offer. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { quorate } from './command.ts';
import { temporaryDirectory } from './log/written-directory.ts';

const inShell = promisify(execFile);

/** What bash offers for the last of these words. */
async function offered(...words: readonly string[]): Promise<readonly string[]> {
  const { out: script } = await quorate(['completion', 'bash']);
  const ask = 'COMP_WORDS=(quorate "$@"); COMP_CWORD=$#; _quorate; echo "${COMPREPLY[*]}"';
  const { stdout } = await inShell('bash', ['-c', `${script}\n${ask}`, 'bash', ...words]);
  return stdout.trim().split(' ');
}

test.each([
  [['wor'], ['work', 'worker']],
  [
    ['work', 'c'],
    ['claim', 'complete', 'cancel'],
  ],
  [['start', '--p2p-p'], ['--p2p-port']],
  [
    ['work', 'list', '--status', 'c'],
    ['claimed', 'completed', 'cancelled'],
  ],
  [['status', '-o', 'j'], ['json']],
  [['completion', 'f'], ['fish']],
  // The name of a file: nothing of ours.
  [['start', '--data-dir', ''], ['']],
  [['restore', ''], ['']],
  [['log', 'check-proof', '--k'], ['--keys']],
])('bash completes %j to %j', async (words, expected) => {
  expect(await offered(...words)).toEqual(expected);
});

/** Types each line into an interactive zsh, presses Tab, and appends the line as it then stands to a file. */
const TYPING = String.raw`
zmodload zsh/zpty
zpty shell zsh -f -i
zpty -w shell 'source ../script; unsetopt auto_list; bindkey -e'
zpty -w shell 'note() { print -r -- $BUFFER >> ../lines; BUFFER= }; zle -N note; bindkey "^T" note; print ready$?'
zpty -r -m shell printed '*ready0*'
for line in "$@"; do zpty -w -n shell "$line"$'\t\C-t'; done
zpty -w shell exit
zpty -r shell`;

test.skipIf(spawnSync('zsh', ['--version']).status !== 0)('zsh completes file names', async () => {
  const home = await temporaryDirectory();
  const cwd = join(home, 'files');
  await mkdir(cwd);
  await writeFile(join(cwd, 'only.csv'), '');
  await writeFile(join(home, 'script'), (await quorate(['completion', 'zsh'])).out);
  const lines = {
    'quorate restore ': 'quorate restore only.csv ',
    'quorate log check-proof --keys k o': 'quorate log check-proof --keys k only.csv ',
    'quorate log check-proof --ke': 'quorate log check-proof --keys ',
    'quorate worker -- ./o': 'quorate worker -- ./only.csv ',
    'quorate start --config=o': 'quorate start --config=only.csv ',
    'quorate work add --config @o': 'quorate work add --config @only.csv ',
    'quorate status --output=t': 'quorate status --output=table ',
    'quorate work sh': 'quorate work show ',
  };
  const env = { PATH: process.env['PATH'], HOME: home, TERM: 'xterm' };
  await inShell('zsh', ['-fc', TYPING, 'zsh', ...Object.keys(lines)], { cwd, env });
  const typed = await readFile(join(home, 'lines'), 'utf8');
  expect(typed.split('\n').slice(0, -1)).toEqual(Object.values(lines));
});

test.each(['zsh', 'fish'])('%s gets every command and option, too', async (shell) => {
  const { exit, out } = await quorate(['completion', shell]);
  expect(exit).toBe(0);
  for (const word of ['work', 'transfer', 'p2p-port', 'ndjson']) expect(out).toContain(word);
});
