/**
 * Summarizes the JSON logs of a local cluster's nodes. The few lines that mark notable events become short messages,
 * and the rest are dropped.
 */
import { z } from 'zod';
import type { Colour } from '../terminal/screen.ts';
import { tryParseJson } from '../../base/terminal-text.ts';

export interface LogSummary {
  readonly colour: Colour;
  readonly text: string;
  /** Whether the message is also printed while the cluster is still starting. */
  readonly early: boolean;
}

const LINE = z.looseObject({ level: z.number(), msg: z.string() });
type Line = z.output<typeof LINE>;

const WARNING = 40;
const ERROR = 50;

const BECAME = z.object({
  role: z.enum(['leader', 'follower', 'candidate', 'pre_candidate']),
  term: z.number(),
  why: z.string(),
});
const MEMBER = z.object({ id: z.string() });
const MEMBERS = z.object({
  configuration: z.object({
    voters: z.array(MEMBER),
    outgoing: z.array(MEMBER),
    learners: z.array(MEMBER),
  }),
});
const PROGRESS = z.object({ what: z.string() });
const SIGNALLED = z.object({ signal: z.string() });
const RETRIED = z.object({ reason: z.string() });
const LACKING = z.object({ lack: z.string() });
const FAILED = z.object({ err: z.object({ message: z.string() }) });

type Became = z.output<typeof BECAME>;

const ROLES: Readonly<Record<Became['role'], (became: Became) => LogSummary>> = {
  leader: ({ term, why }) => early('green', `leads in term ${term}: ${why}`),
  follower: ({ term, why }) => early('dim', `follows in term ${term}: ${why}`),
  candidate: ({ term }) => early('yellow', `asks for votes in term ${term}`),
  pre_candidate: ({ why }) => early('yellow', `checks whether it can win an election: ${why}`),
};

const formatRole = createFormatter(BECAME, (became) => ROLES[became.role](became));
const formatMembers = createFormatter(MEMBERS, ({ configuration }) =>
  early('cyan', membersIn(configuration)),
);

/** Formatters by log message. Listen addresses need none, because the cluster's overview table shows them. */
const FORMATTERS: Readonly<Record<string, (line: Line) => LogSummary | undefined>> = {
  raft_became: formatRole,
  etcd_became: formatRole,
  raft_configuration: formatMembers,
  etcd_configuration: formatMembers,
  etcd: createFormatter(RETRIED, ({ reason }) => ({
    colour: 'yellow',
    text: reason,
    early: false,
  })),
  etcd_full: createFormatter(LACKING, ({ lack }) => early('red', lack)),
  joining: createFormatter(PROGRESS, ({ what }) => early('dim', what)),
  stopping: createFormatter(SIGNALLED, ({ signal }) => early('dim', `stops (${signal})`)),
};

function createFormatter<Said>(
  schema: z.ZodType<Said>,
  say: (said: Said) => LogSummary,
): (line: Line) => LogSummary | undefined {
  return (line) => {
    const read = schema.safeParse(line);
    return read.success ? say(read.data) : undefined;
  };
}

function early(colour: Colour, text: string): LogSummary {
  return { colour, text, early: true };
}

type Configuration = z.output<typeof MEMBERS>['configuration'];

function membersIn({ voters, outgoing, learners }: Configuration): string {
  const parts = [
    `voters ${names(voters)}`,
    outgoing.length === 0 ? '' : `instead of ${names(outgoing)}`,
    learners.length === 0 ? '' : `learners ${names(learners)}`,
  ];
  return parts.filter((part) => part !== '').join(', ');
}

function names(members: readonly z.output<typeof MEMBER>[]): string {
  return members.map(({ id }) => id).join(' ');
}

/** Returns the message to print for a line of node output, or undefined if the line is not worth printing. */
export function summarizeLine(text: string): LogSummary | undefined {
  const line = LINE.safeParse(tryParseJson(text));
  return line.success ? summarizeJsonLine(line.data) : summarizePlainLine(text);
}

/** Recognizes the plain-text line that a node prints on a fatal error. */
function summarizePlainLine(text: string): LogSummary | undefined {
  return text.startsWith('quorate: ') ? early('red', text) : undefined;
}

function summarizeJsonLine(line: Line): LogSummary | undefined {
  const summary = FORMATTERS[line.msg]?.(line);
  if (summary !== undefined) return summary;
  return line.level < WARNING ? undefined : summarizeWarning(line);
}

function summarizeWarning(line: Line): LogSummary {
  const failed = FAILED.safeParse(line);
  const text = failed.success ? `${line.msg}: ${failed.data.err.message}` : line.msg;
  const isError = line.level >= ERROR;
  return { colour: isError ? 'red' : 'yellow', text, early: isError };
}
