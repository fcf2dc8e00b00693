/** The alerts of the overview: what is wrong, and what to do. */
import type { JSX } from 'preact';
import type { Alert, Overview } from '../../../responses/overview.ts';
import { Badge, Time } from '../components.tsx';
import { escapeInvisible, formatCounted } from '../format.ts';
import { isPast } from '../moment.ts';
import { linkTo } from '../route.ts';

const LINKS: Readonly<Record<Alert['about'], (alert: Alert) => string>> = {
  cluster: ({ alert_id }) => linkTo('', '', { alert: alert_id }),
  items: ({ alert_id }) => linkTo('', '', { alert: alert_id }),
  machines: ({ alert_id }) => linkTo('nodes', '', { alert: alert_id }),
  queue: ({ queue }) => linkTo('queues', queue),
};

const TONES = { critical: 'bad', warning: 'warn' } as const;
const OF_ERRORS: ReadonlySet<Alert['kind']> = new Set(['error-repeated', 'items-failed']);

/** Renders the parts between backticks as code. */
function Remedy({ text }: { readonly text: string }): JSX.Element {
  const parts = escapeInvisible(text).split('`');
  return (
    <>{parts.map((part, place) => (place % 2 === 0 ? part : <code key={place}>{part}</code>))}</>
  );
}

export function AlertLine({ alert }: { readonly alert: Alert }): JSX.Element {
  const { severity, summary, detail, remedy, at } = alert;
  return (
    <div class={`alert ${TONES[severity]}`}>
      <div class="alert-head">
        <a href={LINKS[alert.about](alert)}>{escapeInvisible(summary)}</a>
        {severity === 'critical' && <Badge tone="bad">critical</Badge>}
        {at !== undefined && <Time at={at} />}
      </div>
      <div class={OF_ERRORS.has(alert.kind) ? 'alert-detail printed' : 'alert-detail'}>
        {escapeInvisible(detail)}
      </div>
      <div class="alert-remedy">
        <Remedy text={remedy} />
      </div>
    </div>
  );
}

function verdictOf({ alerts, alerts_not_shown }: Overview): readonly [tone: string, text: string] {
  const [first] = alerts;
  if (first === undefined)
    return ['good', isPast() ? 'The log records no problem' : 'Nothing is wrong'];
  return [TONES[first.severity], formatCounted(alerts.length + alerts_not_shown, 'problem')];
}

export function Alerts({ overview }: { readonly overview: Overview }): JSX.Element {
  const { alerts, alerts_not_shown, is_partial } = overview;
  const [tone, verdict] = verdictOf(overview);
  return (
    <section class="card alerts" aria-label="Alerts">
      <h2 class={`verdict ${tone}`}>{verdict}</h2>
      {alerts.map((alert) => (
        <AlertLine key={alert.alert_id} alert={alert} />
      ))}
      {alerts_not_shown > 0 && (
        <p>{formatCounted(alerts_not_shown, 'less urgent problem')} not shown.</p>
      )}
      {is_partial && <p>The waiting items have too many different needs to examine them all.</p>}
    </section>
  );
}
