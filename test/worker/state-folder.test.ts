import { expect, it } from 'vitest';
import { resultsFolder, stateFolder } from '../../src/worker/state-folder.ts';

it('prefers the flag, then the directory of systemd, then that of the user', () => {
  const user = { HOME: '/home/u', XDG_STATE_HOME: '/state' };
  const service = { ...user, STATE_DIRECTORY: '/var/lib/a:/var/lib/b' };
  expect(stateFolder('/given', service)).toBe('/given');
  expect(stateFolder(undefined, service)).toBe('/var/lib/a');
  expect(stateFolder(undefined, user)).toBe('/state/quorate');
  expect(stateFolder(undefined, { ...user, XDG_STATE_HOME: 'x' })).toBe(
    '/home/u/.local/state/quorate',
  );
});

it('keeps the results of any name inside the directory', () => {
  expect(resultsFolder('/s', 'gpu-7.lab')).toBe('/s/results/gpu-7.lab');
  expect(resultsFolder('/s', '..')).toBe('/s/results/%2E.');
  expect(resultsFolder('/s', 'a/../b')).toBe('/s/results/a%2F..%2Fb');
});
