/** Locates the directory in which a worker keeps its state. */
import { homedir, tmpdir } from 'node:os';
import { isAbsolute, join, resolve } from 'node:path';

/** Returns `--state-dir`, else the first directory of systemd's `StateDirectory=`, else the user's XDG state directory. */
export function stateFolder(flag: string | undefined, env: NodeJS.ProcessEnv): string {
  const given = [flag, env['STATE_DIRECTORY']?.split(':')[0]].find(Boolean);
  return resolve(given ?? join(userStateFolder(env), 'quorate'));
}

/** The XDG Base Directory Specification says to ignore a relative path. */
function userStateFolder({ XDG_STATE_HOME = '', HOME }: NodeJS.ProcessEnv): string {
  return isAbsolute(XDG_STATE_HOME) ? XDG_STATE_HOME : join(HOME || findHome(), '.local', 'state');
}

function findHome(): string {
  try {
    return homedir();
  } catch {
    // A container may run under a user id that has no account.
    return tmpdir();
  }
}

export function resultsFolder(state: string, node_id: string): string {
  return join(state, 'results', segmentOf(node_id));
}

export function outputFolder(state: string, node_id: string): string {
  return join(state, 'output', segmentOf(node_id));
}

/** Escapes a name, so that it is always a single path segment. */
function segmentOf(node_id: string): string {
  return encodeURIComponent(node_id).replace(/^\./, '%2E');
}
