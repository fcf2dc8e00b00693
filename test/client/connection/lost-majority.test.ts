import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

test('a call whose time ends while a leaderless node holds it reports the missing leader', async () => {
  const clock = new VirtualClock();
  const body = JSON.stringify({ code: 'no-leader', status: 503, detail: 'no majority' });
  const responses = [new Response(body, { status: 503 })];
  const fetch = (_url: unknown, request?: RequestInit): Promise<Response> =>
    new Promise((resolve, reject) => {
      for (const response of responses.splice(0)) resolve(response);
      request?.signal?.addEventListener('abort', () => reject(request.signal?.reason as Error));
    });
  const client = connect('http://127.0.0.1:1', { timeoutMs: 3_000, environment: { clock, fetch } });
  const ended = client
    .request({ method: 'GET', path: '/v1/work/w1' })
    .catch((error: unknown) => error);
  for (let step = 0; step < 40; step += 1) {
    await new Promise(setImmediate);
    await clock.advance(100);
  }
  expect(await ended).toMatchObject({ code: 'no-leader', detail: 'no majority' });
});
