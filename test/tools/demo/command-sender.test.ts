import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { CommandSender } from '../../../tools/demo/command-sender.ts';
import { Ledger } from '../../../tools/demo/ledger.ts';
import { generateTokens } from '../../support/processes/tokens.ts';

type Answering = (request: IncomingMessage, response: ServerResponse) => void;

const APPLIED: Answering = (_request, response) => {
  response.end(JSON.stringify({ index: 7, term: 1, outcome: 'applied', facts: [] }));
};

async function served(answering: Answering): Promise<string> {
  const server = createServer(answering).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.close();
    server.closeAllConnections();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const TOKENS = generateTokens();

function doorTo(...urls: readonly string[]): {
  readonly sender: CommandSender;
  readonly ledger: Ledger;
} {
  const ledger = new Ledger();
  const stopping = new AbortController();
  onTestFinished(() => stopping.abort());
  // These servers speak HTTP only.
  const options = { urls, tokens: TOKENS, ledger, signal: stopping.signal, environment: { fetch } };
  return { sender: new CommandSender(options), ledger };
}

const ASK = { type: 'add_work', body: { work_id: 'w' } };

test('a command that a node hung up on is in flight until the next node answers', async () => {
  const dying = await served((_request, response) => void response.destroy());
  const { sender, ledger } = doorTo(dying, await served(APPLIED));
  const answer = sender.command(ASK);
  expect(sender.inFlight).toBe(1);
  expect(await answer).toMatchObject({ isRefused: false, body: { index: 7 } });
  expect([sender.inFlight, ledger.size]).toEqual([0, 1]);
});

test('commands begin at each node in turn, each party with its own token', async () => {
  const asked: string[] = [];
  const named = (name: string): Promise<string> =>
    served((request, response) => {
      asked.push(`${name} ${request.headers.authorization}`);
      APPLIED(request, response);
    });
  const { sender } = doorTo(await named('a'), await named('b'));
  await sender.command(ASK);
  await sender.command({ ...ASK, by: 'feeder' });
  await sender.command(ASK);
  const { workers, feeder } = TOKENS;
  expect(asked).toEqual([`a Bearer ${workers}`, `b Bearer ${feeder}`, `a Bearer ${workers}`]);
});

test('a command is proposed by its name, unless it has a route of its own', async () => {
  const paths: unknown[] = [];
  const url = await served((request, response) => {
    paths.push(request.url);
    APPLIED(request, response);
  });
  const { sender } = doorTo(url);
  await sender.command(ASK);
  await sender.command({ ...ASK, path: '/v1/work/claim' });
  expect(paths).toEqual(['/v1/commands', '/v1/work/claim']);
});

test('a refusal is returned, not thrown', async () => {
  const url = await served((_request, response) => {
    response.statusCode = 409;
    response.end(JSON.stringify({ code: 'stale-token', detail: 'bob holds w', index: 8 }));
  });
  const { sender, ledger } = doorTo(url);
  expect(await sender.command(ASK)).toMatchObject({ isRefused: true, body: { index: 8 } });
  expect([ledger.refused, ledger.size]).toEqual([1, 1]);
});

test('appliedAfter ignores commands that were sent earlier', async () => {
  const waiting: ServerResponse[] = [];
  const url = await served((request, response) => {
    if (waiting.length === 0) waiting.push(response);
    else APPLIED(request, response);
  });
  const { sender } = doorTo(url);
  const early = sender.command(ASK);
  while (waiting.length === 0) await new Promise((resolve) => setImmediate(resolve));
  const since = performance.now();
  const applied = sender.appliedAfter(since);
  waiting[0]!.end(JSON.stringify({ index: 6, term: 1, outcome: 'applied', facts: [] }));
  await early;
  const told = performance.now();
  await sender.command(ASK);
  expect(await applied).toBeGreaterThanOrEqual(told);
});
