import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Group } from '../../../src/protocols/group/group.ts';
import { HostedGroup } from '../../../src/protocols/hosting/hosted-group.ts';
import { ConcurrencyLimit } from '../../../src/base/concurrency-limit.ts';
import type { GroupDirectory, Participant } from '../../../src/protocols/transport/router.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const MESSAGE = {} as Parameters<Participant['receive']>[0];

/** Groups that are opened one at a time, each when the test says so. */
function node(count: number) {
  const opened: string[] = [];
  const participants = new Map<string, Participant>();
  const exchange: GroupDirectory = {
    join: ({ id }, participant) => {
      participants.set(id, participant);
      return () => participants.delete(id);
    },
    participant: () => undefined,
  };
  let open: () => void = () => undefined;
  const openings = new ConcurrencyLimit(1);
  const groups = Array.from({ length: count }, (_, at) => {
    const id = { id: `job-${at}`, incarnation: 1 };
    return new HostedGroup({
      id,
      clock: new VirtualClock(),
      exchange,
      openings,
      open: async () => {
        opened.push(id.id);
        await new Promise<void>((resolve) => {
          open = resolve;
        });
        return { stop: () => Promise.resolve() } as Group;
      },
      onError: () => undefined,
    });
  });
  const next = async (): Promise<void> => {
    open();
    await turn();
  };
  return { groups, participants, opened, next };
}

test('a group that waits its turn is opened next when somebody asks for it, or another node needs it', async () => {
  const { groups, participants, opened, next } = node(6);
  const woken = groups.map((group) => group.wake('patient'));
  await turn();
  void groups[4]?.wake('urgent');
  participants.get('job-3')?.receive(MESSAGE);
  for (const _ of groups) await next();
  expect(opened).toEqual(['job-0', 'job-4', 'job-3', 'job-1', 'job-2', 'job-5']);
  expect(await Promise.all(woken)).toHaveLength(6);
  await Promise.all(groups.map((group) => group.end()));
});
