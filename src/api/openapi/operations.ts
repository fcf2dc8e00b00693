/** Assigns each endpoint an operation id and an area, for the OpenAPI document and the documentation page. */
import type { Endpoint } from '../endpoint/endpoint.ts';

interface Area {
  readonly name: string;
  readonly description: string;
  /** Matches the paths of this area. The first matching area wins. */
  readonly paths: RegExp;
}

/** The areas, in the order of the documentation page. */
export const AREAS: readonly Area[] = [
  {
    name: 'Work',
    description: 'Add work, claim it, extend the lease, hand in the result.',
    paths: /^\/v1\/work(\/|$)/,
  },
  {
    name: 'Queues',
    description: 'Limits and levels of the work queues.',
    paths: /^\/v1\/queues/,
  },
  {
    name: 'Assignments',
    description: 'Assign jobs to nodes.',
    paths: /^\/v1\/assignments/,
  },
  {
    name: 'Jobs',
    description: 'Jobs across datacenters: who leads them, and who manages them where.',
    paths: /^\/v1\/(jobs|dc-jobs|dc-managers|datacenters|gates|stats)/,
  },
  {
    name: 'Training',
    description: 'Games and ratings, and the runs that they trigger.',
    paths: /^\/v1\/training/,
  },
  {
    name: 'Webhooks',
    description: 'Events that are posted to other services.',
    paths: /^\/v1\/webhooks/,
  },
  { name: 'Locks', description: 'Locks with leases and fencing tokens.', paths: /^\/v1\/locks/ },
  { name: 'Commands', description: 'Propose any command by its name.', paths: /^\/v1\/commands/ },
  {
    name: 'Log',
    description: 'Committed entries with their outcomes, as pages or as a stream.',
    paths: /^\/v1\/(log|tlog|diff|groups|stream)/,
  },
  {
    name: 'Cluster',
    description: 'Leader, members, snapshots and other operations on the cluster.',
    paths: /^\/v1\//,
  },
  {
    name: 'Node',
    description: 'Health, status and metrics of the node that answers.',
    paths: /^\/(health|livez|readyz|status|metrics|openapi\.json|docs|)$/,
  },
  {
    name: 'Compatibility',
    description:
      'The routes of the systems that Quorate replaces, for scripts that use them. ' +
      'They run the same commands as `/v1`.',
    paths: /^\//,
  },
];

export function areaOf({ path }: Endpoint): string {
  const area = AREAS.find(({ paths }) => paths.test(path));
  return area === undefined ? 'Node' : area.name;
}

/** Returns the operation id, which code generators use as the function name. */
export function operationIdOf({ operation, method, path }: Endpoint): string {
  return operation ?? camelCase([method.toLowerCase(), ...wordsOf(path)]);
}

function wordsOf(path: string): readonly string[] {
  return path.split(/[^A-Za-z0-9]+/).filter((word) => word !== '' && word !== 'v1');
}

/** Joins words in camel case. For example, `add` and `work` become `addWork`. */
export function camelCase(words: readonly string[]): string {
  return words.map((word, place) => (place === 0 ? word : capitalise(word))).join('');
}

function capitalise(word: string): string {
  return word.charAt(0).toUpperCase() + word.slice(1);
}
