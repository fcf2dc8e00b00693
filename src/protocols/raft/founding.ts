/**
 * Starts the engine of a group whose first members are recorded in `main`: each of them founds the group with the same
 * members. A store that is not among them, because its node lost the former one, founds nothing. It asks the leader of
 * the group to be admitted (`membership/returning.ts`).
 */
import { isIn, type Member, type Members, NO_MEMBERS } from '../../log/format/members.ts';
import { Admitting, RETURN_TOPIC, objectionToStranger } from '../membership/admitting.ts';
import { RaftEngine, type RaftOptions } from './raft-engine.ts';

export interface FoundedOptions extends RaftOptions {
  /** The first members, for a store that has never taken part in the group. Their ids stay those of its members. */
  readonly voters: readonly Member[];
  /** The members of `main`: only a store that it knows may replace a lost one. */
  readonly membersOfMain: () => Members;
}

export async function startFounded(options: FoundedOptions): Promise<RaftEngine> {
  const { log, voters, membersOfMain } = options;
  const engine = await RaftEngine.start(options);
  // A restored group has one member, until the others that `main` names come back with their new stores.
  const belonging = new Set(voters.map(({ id }) => id));
  const admitting = new Admitting({
    engine,
    clusterId: () => log.identity.clusterId,
    objection: (candidate) => objectionToStranger(belonging, membersOfMain(), candidate),
  });
  engine.answer(RETURN_TOPIC, (from, question) => admitting.answer(from, question));
  if (isFounder(engine, options)) await engine.found({ voters, outgoing: [], learners: [] });
  return engine;
}

function isFounder(engine: RaftEngine, { nodeId: id, log, voters }: FoundedOptions): boolean {
  const self = { id, store: log.identity.storeId, addresses: [] };
  return engine.members() === NO_MEMBERS && isIn(voters, self);
}
