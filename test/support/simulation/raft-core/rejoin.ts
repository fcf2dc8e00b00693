/** Checks that a voter that rejoins after a partition changes neither leader nor term (Raft dissertation §9.6, §4.2.3). */
import type { Host } from './host.ts';
import { REPLAY_MS_MAX } from './network.ts';
import type { World } from './world.ts';

/** The lengths of the partition and of the wait after it, in maximum election timeouts. */
const AWAY = 4;
const BACK = 2;

/** Returns a violation message if the leader was deposed. */
export function checkRejoin(world: World): readonly string[] {
  const { scheduler, trouble, plan } = world;
  // Wait until all replayed messages of the fault phase have arrived.
  if (plan.noise.replay > 0) world.runUntil(scheduler.now + REPLAY_MS_MAX);
  const { leader } = world;
  const follower = leader && otherVoter(world, leader);
  if (leader === undefined || follower === undefined) return [];
  const { term } = leader.status;
  const { most } = plan.timing.election;
  const bringBack = trouble.cutOff(follower);
  world.runUntil(scheduler.now + AWAY * most);
  bringBack();
  world.note(() => `${follower.id} is back`);
  world.runUntil(scheduler.now + BACK * most);
  const leads = leader.leads && leader.status.term === term;
  return leads || world.broken ? [] : [`${follower.id} came back, and ${leader.id} was deposed`];
}

/** Returns a voting follower that the quorum does not need, if there is one. */
function otherVoter({ hosts }: World, leader: Host): Host | undefined {
  const { voters } = leader.status.configuration;
  if (voters.length < 3) return undefined;
  return hosts.find(
    (host) => host !== leader && host.up && voters.some(({ store }) => store === host.store),
  );
}
