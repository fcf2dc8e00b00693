/** An alert tells an operator what is wrong and what to do. `docs/overview.md` describes each kind. */
import { z } from 'zod';
import { REASON_CODES } from './explanation.ts';

/** The severity of each kind, most urgent first. */
const SEVERITIES = {
  'etcd-unreachable': 'critical',
  'no-leader': 'critical',
  'voter-missing': 'critical',
  'disk-full': 'critical',
  'etcd-full': 'critical',
  'memory-full': 'critical',
  'machines-dead': 'critical',
  'queue-full': 'critical',
  'disk-filling': 'warning',
  'machines-benched': 'warning',
  'machines-disk': 'warning',
  'items-blocked': 'warning',
  'error-repeated': 'warning',
  'items-failed': 'warning',
} as const;

export type AlertKind = keyof typeof SEVERITIES;
const ALERT_KINDS = Object.keys(SEVERITIES) as [AlertKind, ...AlertKind[]];

export const Alert = z
  .object({
    alert_id: z.string().describe('Names the alert. It is the same on every node while it lasts.'),
    kind: z.enum(ALERT_KINDS).describe('The kind of alert. Later releases may add kinds.'),
    severity: z.enum(['critical', 'warning']).describe('`critical`: act now.'),
    about: z
      .enum(['cluster', 'machines', 'queue', 'items'])
      .describe(
        'What is counted. `GET /v1/fleet?alert=` lists machines, and `GET /v1/overview/alerts/{alert_id}` lists items.',
      ),
    count: z.int().min(0).describe('The number of nodes, machines or items.'),
    summary: z.string().describe('What is wrong.'),
    detail: z.string().describe('The cause or the consequence. For an error, one of its lines.'),
    remedy: z.string().describe('What to do. Commands stand between backticks.'),
    queue: z.string().optional().describe('The queue that the alert is about.'),
    reason: z.enum(REASON_CODES).optional().describe('Why the items cannot start.'),
    at: z
      .number()
      .optional()
      .describe('When the newest death or failure happened, in milliseconds since 1970.'),
  })
  .meta({ id: 'Alert', description: 'Something that needs an operator.' });
export type Alert = z.output<typeof Alert>;

/** @param subject tells apart several alerts of one kind */
export function createAlert(
  kind: AlertKind,
  fields: Omit<Alert, 'alert_id' | 'kind' | 'severity'>,
  subject?: string,
): Alert {
  const alert_id = subject === undefined ? kind : `${kind}.${subject}`;
  return { alert_id, kind, severity: SEVERITIES[kind], ...fields };
}

export function byUrgency(one: Alert, other: Alert): number {
  return ALERT_KINDS.indexOf(one.kind) - ALERT_KINDS.indexOf(other.kind) || other.count - one.count;
}
