/** Hosts additional groups on the nodes of a `LocalCluster`. */
import { onTestFinished } from 'vitest';
import type { Command } from '../../../src/log/format/command.ts';
import type { GroupId } from '../../../src/log/format/group.ts';
import type { Member as LogMember } from '../../../src/log/format/members.ts';
import { type GroupRow, GROUPS } from '../../../src/projections/groups/group-table.ts';
import { GROUP_PROJECTIONS } from '../../../src/projections/registry.ts';
import type { ProposalResponse } from '../../../src/protocols/group/proposal-response.ts';
import { Group } from '../../../src/protocols/group/group.ts';
import { Groups, type HostingTimes } from '../../../src/protocols/hosting/groups.ts';
import { RaftEngine, type RaftOptions } from '../../../src/protocols/raft/raft-engine.ts';
import {
  type FoundedEngineOptions,
  startFoundedEngine,
} from '../../../src/protocols/replica/founded-engine.ts';
import { requestRejoin } from '../../../src/protocols/membership/rejoin.ts';
import { yieldTurn } from '../../../src/base/real-clock.ts';
import { until } from '../condition.ts';
import { CountingClock } from '../log/fixtures.ts';
import { LocalCluster, type Member } from './local-cluster.ts';

const MIB = 1024 * 1024;
/** Long enough for an election on a busy machine. */
const TIMEOUT = 120_000;

export const TIMES: HostingTimes = { round: 50, rest: 300, sealTimeout: 500, led: 5_000 };

export interface Hosting {
  readonly id: string;
  readonly member: Member;
  readonly groups: Groups;
  /** Counts only the timers of the hosted groups. */
  readonly clock: CountingClock;
  readonly errors: readonly unknown[];
}

/** Starts hosting groups on a member of the cluster. */
export function hosting(member: Member, times: Partial<HostingTimes> = {}): Hosting {
  const clock = new CountingClock(member.clock);
  const errors: unknown[] = [];
  const groups = new Groups({
    nodeId: member.id,
    main: member.group,
    log: member.log,
    clock,
    times: { ...TIMES, ...times },
    exchange: member.exchange,
    questions: member.exchange,
    sealedRetention: 3_600_000,
    yieldTurn,
    open: (id, row) => opened(member, clock, id, row, errors),
    askToReturn: (id, others) =>
      requestRejoin({ exchange: member.exchange, self: selfOf(member), group: id, others }),
    onError: (_group, error) => errors.push(error),
  });
  groups.start();
  onTestFinished(() => groups.stop());
  return { id: member.id, member, groups, clock, errors };
}

function selfOf({ id, log }: Member): LogMember {
  return { id, store: log.identity.storeId, addresses: [id] };
}

function opened(
  member: Member,
  clock: CountingClock,
  id: GroupId,
  row: GroupRow,
  errors: unknown[],
): Promise<Group> {
  const { log, exchange } = member;
  return Group.open({
    id,
    log,
    clock,
    projections: GROUP_PROJECTIONS[row.kind],
    startEngine: (start) =>
      startFoundedEngine<RaftOptions & FoundedEngineOptions>(
        {
          ...start,
          log,
          nodeId: member.id,
          clock,
          random: Math.random,
          timing: {
            heartbeat: 50,
            election: { least: 300, most: 600 },
            disk_timeout: 3_000,
            quorum_timeout: 600,
            news: 10,
            stall: 300,
            quiesce_after: 3,
            absence: 1_000,
            ease_after: Number.POSITIVE_INFINITY,
          },
          bounds: {
            in_flight_messages: 64,
            in_flight_bytes: MIB,
            eager_messages: 2,
            message_bytes: MIB,
            message_entries: 1_000,
            uncommitted_bytes: 4 * MIB,
            cache_bytes: 64 * 1024,
            reads: 10_000,
            promotion_lag: 256,
          },
          exchange,
          voters: row.members,
          membersOfMain: () => member.engine.members(),
          onTrace: () => undefined,
          onError: (error) => errors.push(error),
          onFault: (fault) => errors.push(fault),
        },
        (options) => RaftEngine.start(options),
      ),
    snapshotInterval: 60_000,
    retention: { kind: 'all' },
    historyBytes: 0,
    yieldTurn,
    onFault: (fault) => errors.push(fault),
    onLoopError: (_loop, error) => errors.push(error),
  });
}

export class LocalGroups {
  readonly cluster: LocalCluster;
  readonly nodes: readonly Hosting[];

  private constructor(cluster: LocalCluster, nodes: readonly Hosting[]) {
    this.cluster = cluster;
    this.nodes = nodes;
  }

  static async founded(count: number, times: Partial<HostingTimes> = {}): Promise<LocalGroups> {
    const cluster = await LocalCluster.founded(count);
    return new LocalGroups(
      cluster,
      [...cluster.members.values()].map((member) => hosting(member, times)),
    );
  }

  at(id: string): Hosting {
    const node = this.nodes.find((one) => one.id === id);
    if (node === undefined) throw new Error(`no node ${id}`);
    return node;
  }

  /** Proposes a command at the leader of `main`. */
  async tell(type: string, data: Command['data']): Promise<ProposalResponse> {
    const leader = await this.cluster.untilLed();
    return leader.group.propose({ type, data, actor: 'test' }, 'dispatch', TIMEOUT);
  }

  /** Creates a group. @returns its incarnation */
  async create(id: string): Promise<number> {
    const answer = await this.tell('create_group', { id, kind: 'job', voters: [] });
    if (answer.kind !== 'answered' || answer.outcome.kind !== 'applied')
      throw new Error(`not created: ${JSON.stringify(answer)}`);
    return answer.index;
  }

  rowAt({ member }: Hosting, id: string): GroupRow | undefined {
    return member.group.machine.tables.of(GROUPS).get(id);
  }

  /** Waits until the group has a leader, and returns that node. */
  untilLed(id: string, among = this.nodes): Promise<Hosting> {
    return until(`${id} is led`, () =>
      among.find((node) =>
        node.groups.awake().some((group) => group.id.id === id && group.isLeader),
      ),
    );
  }

  /** Proposes in a group at a node until it is answered, as a client that retries would. */
  propose({ groups }: Hosting, id: string, command: Command): Promise<ProposalResponse> {
    return until(`a command in ${id} is answered`, async () => {
      const group = await groups.group(id);
      const answer = await group?.propose(command, 'dispatch');
      return answer?.kind === 'answered' && answer;
    });
  }

  untilAsleep(among = this.nodes): Promise<boolean> {
    return until('all groups rest', () =>
      among.every(({ groups }) => {
        const { hosted, asleep } = groups.status();
        return hosted > 0 && hosted === asleep;
      }),
    );
  }

  /** Returns the groups other than `main` that the node's log still contains. */
  remainsAt({ member }: Hosting): readonly GroupId[] {
    return member.log.groups().filter(({ id }) => id !== 'main');
  }
}
