/**
 * I1 on etcd: an entry is in etcd until a majority of the voters has it on disk. The law looks at each answer, and at
 * each head whose blocks were trimmed.
 */
import type { GroupId } from '../../../../../src/log/format/group.ts';
import {
  decodeHead,
  type HeadFields,
  Keys,
  nameOf,
} from '../../../../../src/protocols/etcd/layout.ts';
import { holdsDurably } from '../durable.ts';
import { ETCD_SETTINGS } from '../etcd.ts';
import type { Law, Observed } from '../law.ts';
import { hasEnded, membersIn } from './answered-is-durable.ts';

const FOUNDING_ENTRIES = 2;
const KEYS = new Keys(ETCD_SETTINGS.prefix);

export function answeredIsInEtcd(
  { nodes, lostStores, etcd }: Observed,
  broken: (how: string) => void,
): Law {
  const name = 'I1: answered is in etcd or on a majority';
  if (etcd === undefined) return { name };
  /** The trimmed index that was last checked, by group. */
  const judged = new Map<string, number>();
  /** The groups whose voters have changed, perhaps since a trim. Some disk must have the entries even then. */
  const changed = new Set<string>();
  const isExcused = (group: GroupId, index: number): boolean =>
    changed.has(nameOf(group)) &&
    (lostStores.size > 0 || nodes.some(({ parts }) => holdsDurably(parts.disk, group, index)));
  const judgeTrim = (group: GroupId, { trimmed }: HeadFields): void => {
    if (trimmed === (judged.get(nameOf(group)) ?? 0)) return;
    judged.set(nameOf(group), trimmed);
    const { voters } = membersIn(nodes, group);
    const holders = voters.filter(
      ({ id, store }) =>
        lostStores.has(store) ||
        nodes.some((node) => node.id === id && holdsDurably(node.parts.disk, group, trimmed)),
    );
    if (2 * holders.length <= voters.length && !isExcused(group, trimmed))
      broken(
        `etcd has deleted ${group.id} up to ${trimmed}, which only ${holders.length} voters have`,
      );
  };
  return {
    name,
    decided: (group, { type, index }) => {
      if (type === 'configuration' && index > FOUNDING_ENTRIES) changed.add(nameOf(group));
    },
    answered: (node, { type }, answer, group) => {
      if (answer.kind !== 'answered' || hasEnded(nodes, group)) return;
      const [found] = etcd.range({ key: KEYS.head(nameOf(group)) });
      const head = decodeHead(found!.value).fields;
      if (head.index < answer.index)
        broken(
          `${node.id} answers ${type} by entry ${answer.index} of ${group.id}, but etcd has ${head.index}`,
        );
      judgeTrim(group, head);
    },
  };
}
