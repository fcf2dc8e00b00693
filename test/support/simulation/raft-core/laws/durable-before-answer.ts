/**
 * I1: the term, vote or entries that a message confirms are durable before it is sent, and an entry is durable locally
 * before it is applied. Vote requests are exempt: a candidate's own vote only matters once it leads.
 */
import type { Message } from '../../../../../src/protocols/raft/core/messages.ts';
import type { HostState } from '../host-state.ts';
import type { Law, Observed } from '../law.ts';

export function durableBeforeAnswer({ hosts }: Observed, broken: (how: string) => void): Law {
  const promisedTerm = (message: Message): number | undefined => {
    if (message.kind === 'append_entries_response') return message.term;
    if (message.kind === 'append_entries') return message.term;
    if (message.kind === 'request_vote_response' && !message.pre && message.granted)
      return message.term;
    return undefined;
  };
  const vote = ({ id, disk: { durable } }: HostState, message: Message): void => {
    if (message.kind !== 'request_vote_response' || message.pre || !message.granted) return;
    if (durable.hard.term === message.term && !durable.hard.vote.startsWith(`${message.to}@`))
      broken(`${id} grants ${message.to} a vote that is not on its disk`);
  };
  const entries = ({ id, disk: { durable } }: HostState, message: Message): void => {
    if (message.kind !== 'append_entries_response' || !message.success) return;
    // The same sync may include a later term, which may have truncated the acknowledged entries.
    if (durable.hard.term !== message.term) return;
    const { match } = message;
    if (durable.last.index < match)
      broken(`${id} tells that it has ${match}; its disk ends at ${durable.last.index}`);
    const leader = hosts.find(({ leads, status }) => leads && status.term === message.term);
    const term = leader?.disk.issued.termOf(match);
    const own = durable.termOf(match);
    if (term !== undefined && own !== undefined && own !== term)
      broken(`${id} tells that it has ${match}; the leader has another entry there`);
  };
  return {
    name: 'durable before answer',
    sent: (host, message) => {
      const term = promisedTerm(message);
      if (term !== undefined && host.disk.durable.hard.term < term)
        broken(`${host.id} sends ${message.kind} of term ${term}, which is not on its disk`);
      vote(host, message);
      entries(host, message);
    },
    applied: ({ id, disk: { durable } }, { index }) => {
      if (index > durable.last.index)
        broken(`${id} applies ${index}; its disk ends at ${durable.last.index}`);
    },
  };
}
