/** The alerts of the overview: what is wrong, and what to do. */
import type { JSX } from 'preact';
import type { Alert, Overview } from '../../api/responses/overview.ts';
import { Badge, Time } from '../components.tsx';
import { escapeInvisible, formatCount } from '../format.ts';
import { isPast } from '../moment.ts';
import { linkTo, readRoute } from '../route.ts';

/** Returns the number of more urgent alerts that the address leaves out. */
export function skippedAlerts(): number {
  const skip = readRoute(location.hash).query.get('skip') ?? '';
  return /^\d{1,9}$/.test(skip) ? Number(skip) : 0;
}

/** The page of an alert finds it among the same alerts as the list that links to it. */
function linkToAlert({ alert_id }: Alert): string {
  return linkTo('', '', { alert: alert_id, skip: String(skippedAlerts() || '') });
}

const LINKS: Readonly<Record<Alert['about'], (alert: Alert) => string>> = {
  cluster: linkToAlert,
  items: linkToAlert,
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
  return [TONES[first.severity], formatCount(alerts.length + alerts_not_shown, 'problem')];
}

function AlertLines({ overview }: { readonly overview: Overview }): JSX.Element {
  const { alerts, alerts_not_shown, is_partial } = overview;
  const skip = String(skippedAlerts() + alerts.length);
  return (
    <>
      {alerts.map((alert) => (
        <AlertLine key={alert.alert_id} alert={alert} />
      ))}
      {alerts_not_shown > 0 && (
        <p>
          <a href={linkTo('', '', { skip })}>
            {formatCount(alerts_not_shown, 'less urgent problem')}
          </a>
        </p>
      )}
      {is_partial && <p>The waiting items have too many different needs to examine them all.</p>}
    </>
  );
}

export function Alerts({ overview }: { readonly overview: Overview }): JSX.Element {
  const [tone, verdict] = verdictOf(overview);
  return (
    <section class="card alerts" aria-label="Alerts">
      <h2 class={`verdict ${tone}`}>{verdict}</h2>
      <AlertLines overview={overview} />
    </section>
  );
}

/** Renders the alerts that did not fit on the overview. It has no verdict, because it lacks the urgent ones. */
export function LessUrgentAlerts({ overview }: { readonly overview: Overview }): JSX.Element {
  if (overview.alerts.length === 0) return <p class="empty">There are no further problems.</p>;
  return (
    <section class="card alerts" aria-label="Alerts">
      <AlertLines overview={overview} />
    </section>
  );
}
