/** Finds the lists that the `watch` parameters of a stream name, and checks the caller's right to read them. */
import { parse as parseSearch } from 'node:querystring';
import { findNearest } from '../../base/nearest.ts';
import { checkAudience } from '../access/access.ts';
import { beyondMachine, checkName } from '../access/machine-rights.ts';
import type { Caller } from '../access/roles.ts';
import type { Endpoint } from '../endpoint/endpoint.ts';
import { MAIN } from '../endpoint/fields.ts';
import { type FilteredList, isWatchable, type WatchableEndpoint } from '../endpoint/list-query.ts';
import { ListError } from '../endpoint/list-source.ts';
import type { ListRequest } from '../past/view-port.ts';
import { parseQuery } from '../validation/parse.ts';
import { type FieldError, type Problem, validationProblem } from '../wire/problem.ts';

export interface WatchedList {
  readonly request: ListRequest;
  readonly filtered: FilteredList;
}

export interface WatchRequest {
  readonly group: string;
  readonly lists: readonly WatchedList[];
  /** False if the client sent `after`. */
  readonly wantsFirstRows: boolean;
}

type Fields = Readonly<Record<string, unknown>>;

export const LISTS_MAX = 16;
/** The parameters of the stream that mean something for a watch. */
const PARAMETERS = ['watch', 'after', 'history', 'group', 'answers'];

export class ListPaths {
  readonly #endpoints: ReadonlyMap<string, WatchableEndpoint>;

  constructor(endpoints: readonly Endpoint[]) {
    this.#endpoints = new Map(endpoints.filter(isWatchable).map((one) => [one.path, one]));
  }

  /**
   * Parses the query of a stream that has `watch`.
   * @throws ListError if the caller cannot watch these lists together.
   */
  parse(query: Fields, caller: Caller): WatchRequest {
    checkParameters(query);
    const requests = pathsIn(query).map((path) => this.#authorize(requestOf(path), caller));
    const lists = requests.map((request) => ({ request, filtered: this.open(request) }));
    return { group: groupOf(query, requests), lists, wantsFirstRows: query['after'] === undefined };
  }

  /** @throws ListError if the path is no list, or its filter is not valid. */
  open({ route, query }: ListRequest): FilteredList {
    const { watch } = this.#endpointOf(route);
    const read = parseQuery(watch.filters, query);
    if (read.kind === 'read') return watch.open(read.value);
    throw new ListError(validationProblem(read.faults.map((fault) => locate(route, fault))));
  }

  #authorize(request: ListRequest, caller: Caller): ListRequest {
    const endpoint = this.#endpointOf(request.route);
    refuseIf(checkAudience(caller, endpoint));
    return caller.node === undefined ? request : confine(request, endpoint, caller.node);
  }

  #endpointOf(route: string): WatchableEndpoint {
    const endpoint = this.#endpoints.get(route);
    if (endpoint !== undefined) return endpoint;
    const routes = [...this.#endpoints.keys()];
    const meant = findNearest(route, routes);
    const hint = meant === undefined ? '' : `did you mean ${meant}? `;
    throw invalid('unknown', `${hint}send the path of one of these lists: ${routes.join(', ')}`);
  }
}

function checkParameters(query: Fields): void {
  const stray = Object.keys(query).find((name) => !PARAMETERS.includes(name));
  if (stray !== undefined)
    throw invalid(
      'contradiction',
      `a watch takes no \`${stray}\`; put the filters of a list into its path, and percent-encode that`,
    );
  if (query['after'] === 'none')
    throw invalid('contradiction', 'a watch takes no `after=none`; send an index or head');
}

function pathsIn({ watch }: Fields): readonly string[] {
  const paths = [watch].flat().map(String);
  if (paths.length <= LISTS_MAX) return paths;
  throw invalid('too-big', `a stream watches at most ${LISTS_MAX} lists; open another`);
}

function groupOf({ group }: Fields, requests: readonly ListRequest[]): string {
  const named = requests.map(({ query }) => query['group'] ?? MAIN);
  const name = named[0] as string;
  if (new Set([...named, group ?? name]).size === 1 && !name.includes('*')) return name;
  throw invalid('contradiction', 'a watch follows one group; name the same group in each path');
}

/** Sorts the parameters, so that equal filters have equal requests. */
function requestOf(path: string): ListRequest {
  const [route, ...search] = path.split('?');
  const fields = Object.entries(parseSearch(search.join('?')));
  fields.sort(([one], [other]) => (one < other ? -1 : 1));
  return { route: route as string, query: Object.fromEntries(fields) };
}

function confine({ route, query }: ListRequest, endpoint: Endpoint, node: string): ListRequest {
  const filter = endpoint.machines?.watchedBy;
  if (filter === undefined) throw new ListError(beyondMachine(node, 'watch this list'));
  refuseIf(checkName(node, query[filter] ?? node));
  return { route, query: { ...query, [filter]: node } };
}

function refuseIf(found: Problem | undefined): void {
  if (found !== undefined) throw new ListError(found);
}

function locate(route: string, fault: FieldError): FieldError {
  const name = fault.pointer.replace('/query/', '');
  return { ...fault, pointer: '/query/watch', detail: `\`${name}\` of ${route}: ${fault.detail}` };
}

function invalid(code: string, detail: string): ListError {
  return new ListError(validationProblem([{ pointer: '/query/watch', code, detail }]));
}
