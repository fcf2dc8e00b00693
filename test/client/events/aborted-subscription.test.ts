import { expect, test, vi } from 'vitest';
import { connect } from '../../../src/client/client.ts';

test('a subscription whose signal is already aborted opens no socket', async () => {
  const dial = vi.fn<() => never>();
  const client = connect('http://127.0.0.1:1', { environment: { dial } });
  const entries = client.subscribe({ after: 0, signal: AbortSignal.abort(new Error('enough')) });
  await expect(entries.next()).rejects.toThrow('enough');
  expect(dial).not.toHaveBeenCalled();
});
