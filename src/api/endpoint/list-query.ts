/** Declares a list once, for reading it in pages and for watching it. */
import { z } from 'zod';
import type { Page, PageRequest } from '../../projections/tables/page.ts';
import type { Endpoint, RequestContext } from './endpoint.ts';
import { list, LIST } from './list.ts';
import type { ListSource, ListState } from './list-source.ts';
import { now, type Query, query } from './query.ts';

export type Filter<Filters extends z.ZodRawShape> = z.output<z.ZodObject<Filters>>;

export interface ListRows<Filters extends z.ZodRawShape, Row, View extends object> {
  /** The query parameters that select rows. */
  readonly filters: Filters;
  /** Returns the rows that fit the filter. */
  page(state: ListState, filter: Filter<Filters>, request: PageRequest): Page<View>;
  /** Returns the test of whether `page` has a row. Default: it has all rows of the source. */
  matcher?(filter: Filter<Filters>): (row: NoInfer<Row>) => boolean;
  key(view: NoInfer<View>): string;
  readonly source: ListSource<Row> | ((filter: Filter<Filters>) => ListSource<Row>);
}

/** A list with one filter. */
export interface FilteredList {
  readonly source: ListSource;
  page(state: ListState, request: PageRequest): Page<object>;
  matches(row: unknown): boolean;
  key(view: object): string;
}

export interface WatchableEndpoint extends Endpoint {
  readonly watch: {
    readonly filters: z.ZodObject;
    open(filter: Readonly<Record<string, unknown>>): FilteredList;
  };
}

export function isWatchable(endpoint: Endpoint): endpoint is WatchableEndpoint {
  return 'watch' in endpoint;
}

/** Makes a list watchable whose reply `listQuery` cannot build. */
export function watchable<Filters extends z.ZodRawShape, Row, View extends object>(
  endpoint: Query,
  rows: ListRows<Filters, Row, View>,
): Query & WatchableEndpoint {
  const open = (filter: Filter<Filters>): FilteredList => ({
    source: typeof rows.source === 'function' ? rows.source(filter) : rows.source,
    page: (state, request) => rows.page(state, filter, request),
    matches: rows.matcher?.(filter) ?? (() => true),
    key: (view) => rows.key(view as View),
  });
  return { ...endpoint, watch: { filters: z.strictObject(rows.filters), open } };
}

interface ListSpec<View> {
  readonly path: string;
  readonly operation: string;
  readonly summary: string;
  readonly response: z.ZodType;
  readonly machines?: Endpoint['machines'];
  /** Adds the fields that are not in the log. A watch does not have them. */
  readonly withLiveFields?: (serving: RequestContext, view: View) => unknown;
}

/** Defines a list that can be read in pages, and watched. */
export function listQuery<Filters extends z.ZodRawShape, Row, View extends object>(
  spec: ListSpec<NoInfer<View>> & ListRows<Filters, Row, View>,
): Query {
  const { withLiveFields = (_serving, view) => view } = spec;
  const endpoint = query({
    ...spec,
    query: { ...LIST, ...(spec.filters as object) },
    consistency: 'local',
    reply: ({ serving, group, query: asked }) => {
      const state = { tables: group.machine.tables, moment: now(group) };
      return list(asked, (request) => {
        // The cast is safe because the query was parsed with the filters.
        const { rows, next } = spec.page(state, asked as unknown as Filter<Filters>, request);
        return { rows: rows.map((view) => withLiveFields(serving, view)), next };
      });
    },
  });
  return watchable(endpoint, spec);
}

/** Reports whether a value fits a filter that may be absent. */
export function fits<Value>(value: Value, wanted: Value | undefined): boolean {
  return wanted === undefined || value === wanted;
}
