/** Mutations of Raft's durability rules: persisting before sending, and handling disk failures. */
import type { Mutation } from './mutation.ts';

export const DISK_MUTATIONS: readonly Mutation[] = [
  {
    name: 'failed-disk-sends-what-it-lacks',
    why: 'A leader whose disk failed sends on what it never wrote, and never sealed.',
    bugs: ['B16'],
    patches: [
      {
        file: 'protocols/raft/core/disk.ts',
        find: '    return this.#failed ? Math.min(last, this.#issued) : last;',
        replace: '    return this.#failed ? Math.max(last, this.#issued) : last;',
      },
    ],
  },
  {
    name: 'answers-before-the-disk',
    why: 'Votes and acknowledgements leave before what they promise is on the disk.',
    bugs: ['B71'],
    patches: [
      {
        file: 'protocols/raft/core/disk.ts',
        find: '    if (this.has(seq)) return true;',
        replace: '    if (seq > 0) return true;',
      },
    ],
  },
  {
    name: 'votes-before-the-disk',
    why: 'A vote leaves before the disk has it: after a power cut it is given again.',
    bugs: ['B71'],
    patches: [
      {
        file: 'protocols/raft/core/disk.ts',
        find: '    return this.#holdUntil(message, this.#hardChanged ? this.nextSeq : this.#hardSeq);',
        replace: '    return this.#holdUntil(message, 0);',
      },
    ],
  },
  {
    name: 'appends-before-the-disk',
    why: 'A follower acknowledges entries that its disk does not have.',
    bugs: ['B71'],
    patches: [
      {
        file: 'protocols/raft/core/disk.ts',
        find: '    return this.#holdUntil(message, this.#hasChanges(log) ? this.nextSeq : this.#seq);',
        replace:
          "    return this.#holdUntil(message, message.kind === 'append_entries_response' || !this.#hasChanges(log) ? this.#done : this.nextSeq);",
      },
    ],
  },
  {
    name: 'duplicates-acknowledged-before-the-disk',
    why: 'A repeated message is acknowledged at once, while its entries are still on their way to the disk.',
    bugs: ['B71'],
    patches: [
      {
        file: 'protocols/raft/core/follower.ts',
        find: 'match: Math.min(match, raft.disk.persisted) });',
        replace: 'match });',
      },
    ],
  },
  {
    name: 'vote-not-written',
    why: 'The term is written without the vote that was given in it.',
    bugs: ['B03'],
    patches: [
      {
        file: 'protocols/raft/core/core.ts',
        find: '  return { term: raft.term, vote: raft.vote, commit: durableCommit(raft) };',
        replace: "  return { term: raft.term, vote: '', commit: durableCommit(raft) };",
      },
    ],
  },
  {
    name: 'vote-not-restored',
    why: 'A restart forgets the vote.',
    bugs: ['B03'],
    patches: [
      {
        file: 'protocols/raft/core/core.ts',
        find: '    vote: hard.vote,',
        replace: "    vote: '',",
      },
    ],
  },
  {
    name: 'term-not-restored',
    why: 'A restart forgets the term, and terms begin anew.',
    bugs: ['B03'],
    patches: [
      {
        file: 'protocols/raft/core/core.ts',
        find: '    term: hard.term,',
        replace: '    term: last.term,',
      },
    ],
  },
  {
    name: 'term-not-written',
    why: 'A higher term is adopted and answered without being written.',
    bugs: ['B03'],
    patches: [
      {
        file: 'protocols/raft/core/roles.ts',
        find: "  raft.vote = '';\n  raft.disk.changeHardState();",
        replace: "  raft.vote = '';",
      },
    ],
  },
  {
    name: 'own-vote-counts-at-once',
    why: 'A candidate leads a term that its disk does not have: after a crash it may lead the term again, with another log.',
    bugs: [],
    patches: [
      {
        file: 'protocols/raft/core/election.ts',
        find: '    else if (raft.disk.has(role.ballot)) becomeLeader(raft);',
        replace: '    else becomeLeader(raft);',
      },
    ],
  },
  {
    name: 'votes-for-a-lost-log-count',
    why: 'A vote that was given to what a store held before it crashed elects what its disk kept of that.',
    bugs: [],
    patches: [
      {
        file: 'protocols/raft/core/election.ts',
        find: '  return candidacy?.question === message.question ? candidacy : undefined;',
        replace: '  return raft.term === message.term ? candidacy : undefined;',
      },
    ],
  },
  {
    name: 'slow-disk-ends-each-candidacy',
    why: 'A candidate stands again before its disk has its vote: on a slow disk nobody ever leads.',
    bugs: [],
    patches: [
      {
        file: 'protocols/raft/core/wake.ts',
        find: '  if (disk.hasHardState) campaign(raft, why);',
        replace: '  if (disk.nextSeq > 0) campaign(raft, why);',
      },
    ],
  },
  {
    name: 'late-votes-are-dropped',
    why: 'Voters with slow disks are asked anew each time before their votes arrive.',
    bugs: [],
    patches: [
      {
        file: 'protocols/raft/core/election.ts',
        find: "  return role.kind === 'pre_candidate' ? role.candidacy : undefined;",
        replace: '  return undefined;',
      },
    ],
  },
  {
    name: 'slow-voter-stands-at-once',
    why: 'A voter whose disk was slow stands itself before its candidate has heard of its vote.',
    bugs: [],
    patches: [
      {
        file: 'protocols/raft/core/election.ts',
        find: '  if (awaitsWinner(raft)) role.deadline = randomElectionEnd(raft)',
        replace: '  if (!awaitsWinner(raft)) role.deadline = randomElectionEnd(raft)',
      },
    ],
  },
  {
    name: 'leader-counts-what-is-not-on-its-disk',
    why: 'An entry is committed, and acknowledged to clients, before the leader has it on disk; alone, it is lost by a power cut.',
    bugs: ['B25'],
    patches: [
      {
        file: 'protocols/raft/core/leader.ts',
        find: '({ match }) => match, raft.disk.persisted);',
        replace: '({ match }) => match, raft.log.last.index);',
      },
    ],
  },
  {
    name: 'writes-prove-what-was-replaced',
    why: 'A write that ends late acknowledges entries that have replaced those it held (ABA).',
    bugs: ['B23'],
    patches: [
      {
        file: 'protocols/raft/core/disk.ts',
        find: '    for (const write of this.#underWay) write.proves = Math.min(write.proves, index);\n',
        replace: '',
      },
    ],
  },
  {
    name: 'truncation-does-not-clip-what-is-persisted',
    why: 'After a truncation the log is believed to be on the disk up to where it once was.',
    bugs: ['B23'],
    patches: [
      {
        file: 'protocols/raft/core/disk.ts',
        find: '    this.persisted = Math.min(this.persisted, index);\n    for',
        replace: '    for',
      },
    ],
  },
  {
    name: 'truncation-not-written',
    why: 'What was taken back is still on the disk, and comes back with a restart.',
    bugs: [],
    patches: [
      {
        file: 'protocols/raft/core/disk.ts',
        find: '    this.#truncateFrom = Math.min(from, this.#truncateFrom ?? from);\n',
        replace: '',
      },
    ],
  },
  {
    name: 'failed-disk-leads',
    why: 'Who cannot write campaigns again, and wins with a log that is never written.',
    bugs: ['B16'],
    patches: [
      {
        file: 'protocols/raft/core/roles.ts',
        find: '  if (stale || disk.failed) return false;',
        replace: '  if (stale) return false;',
      },
      {
        file: 'protocols/raft/core/receive.ts',
        find: "(disk.failed && role.kind !== 'leader')",
        replace: "(disk.failed && role.kind === 'leader' && to === '')",
      },
    ],
  },
  {
    name: 'failed-disk-answers',
    why: 'What a failed disk never took is promised all the same.',
    bugs: ['B16'],
    patches: [
      {
        file: 'protocols/raft/core/disk.ts',
        find: '    if (this.#failed) return false;\n',
        replace: '    if (this.#failed) return true;\n',
      },
      {
        file: 'protocols/raft/core/receive.ts',
        find: "(disk.failed && role.kind !== 'leader')",
        replace: "(disk.failed && role.kind === 'leader' && to === '')",
      },
    ],
  },
  {
    name: 'failed-disk-does-not-resign',
    why: 'A leader whose disk failed leads on: nothing it is asked for is ever committed.',
    bugs: ['B16'],
    patches: [
      {
        file: 'protocols/raft/core/failure-hints.ts',
        find: "  if (raft.role.kind === 'leader') return resign(raft, raft.role, 'its disk failed');",
        replace: "  if (raft.role.kind === 'leader') return;",
      },
    ],
  },
  {
    name: 'hung-disk-leads',
    why: 'A leader whose disk never answers keeps its followers with heartbeats.',
    bugs: ['B16'],
    patches: [
      {
        file: 'protocols/raft/core/wake.ts',
        find: '  if (disk.isStalled(now, options.timing.disk_timeout))\n    handOver',
        replace: '  if (disk.isStalled(now, Infinity * options.timing.disk_timeout))\n    handOver',
      },
    ],
  },
  {
    name: 'commit-restored-beyond-the-log',
    why: 'A commit index that reached the disk before its entries makes a restart impossible.',
    bugs: ['B34'],
    patches: [
      {
        file: 'protocols/raft/core/core.ts',
        find: 'Math.min(hard.commit, last.index)),',
        replace: 'hard.commit),',
      },
      {
        file: 'protocols/raft/core/core.ts',
        find: '  return { term: raft.term, vote: raft.vote, commit: durableCommit(raft) };',
        replace: '  return { term: raft.term, vote: raft.vote, commit: raft.commit };',
      },
    ],
  },
  {
    name: 'applied-before-it-is-durable-here',
    why: 'The machine is ahead of its log: after a restart the log does not explain it.',
    bugs: ['B25', 'B75'],
    patches: [
      {
        file: 'protocols/raft/core/core.ts',
        find: '      commit: durableCommit(raft),\n',
        replace: '      commit: raft.commit,\n',
      },
    ],
  },
  {
    name: 'empty-writes',
    why: 'Hard state is written though nothing changed: an idle group syncs its disk for nothing.',
    bugs: ['B42'],
    patches: [
      {
        file: 'protocols/raft/core/disk.ts',
        find: '    if (this.#failed || !this.#hasChanges(log)) return NONE;',
        replace: '    if (this.#failed) return NONE;',
      },
    ],
  },
  {
    name: 'hard-state-after-entries',
    why: 'Entries of a term reach the disk before the term.',
    bugs: ['B22'],
    patches: [
      {
        file: 'protocols/raft/core/disk.ts',
        find: '      hard: this.#hardChanged ? hard : undefined,',
        replace:
          '      hard: this.#hardChanged && log.last.index === this.#issued ? hard : undefined,',
      },
    ],
  },
];
