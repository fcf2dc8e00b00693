/**
 * Starts the engine of a group whose initial members are recorded in `main`. Each of them initializes the group with
 * the same configuration. A store that replaced a lost one is not among them, and instead requests admission from the
 * group's leader (`membership/rejoin.ts`).
 */
import { includesMember, type Member, type Members, NO_MEMBERS } from '../../log/format/members.ts';
import { JoinHandler, REJOIN_TOPIC, checkGroupMember } from '../membership/join-handler.ts';
import type { Log } from '../../log/log.ts';
import type { MemberEngine } from '../engine.ts';
import type { RequestHandler } from '../transport/router.ts';

export interface GroupEngine extends MemberEngine {
  /** Registers the handler for requests on a topic from other nodes. */
  answer(topic: string, handler: RequestHandler): void;
}

export interface FoundedEngineOptions {
  readonly log: Log;
  readonly nodeId: string;
  /**
   * The initial members, used by a store that has no configuration for the group yet. The group keeps these node ids.
   */
  readonly voters: readonly Member[];
  /** Returns the members of `main`. Only a store among them may replace a lost store. */
  readonly membersOfMain: () => Members;
}

export async function startFoundedEngine<Options extends FoundedEngineOptions>(
  options: Options,
  start: (options: Options) => Promise<GroupEngine>,
): Promise<GroupEngine> {
  const { log, voters, membersOfMain } = options;
  const engine = await start(options);
  // A restored group has one member until the other nodes recorded in `main` return with their new stores.
  const belonging = new Set(voters.map(({ id }) => id));
  const admitting = new JoinHandler({
    engine,
    clusterId: () => log.identity.clusterId,
    objection: (candidate) => checkGroupMember(belonging, membersOfMain(), candidate),
  });
  engine.answer(REJOIN_TOPIC, (from, question) => admitting.handle(from, question));
  if (isFounder(engine, options)) await engine.found({ voters, outgoing: [], learners: [] });
  return engine;
}

function isFounder(
  engine: GroupEngine,
  { nodeId: id, log, voters }: FoundedEngineOptions,
): boolean {
  const self = { id, store: log.identity.storeId, addresses: [] };
  return engine.members() === NO_MEMBERS && includesMember(voters, self);
}
