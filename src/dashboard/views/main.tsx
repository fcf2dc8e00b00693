/** The entry point of the dashboard. To add a view, create a file in `views/` and list it in GROUPS. */
import '../style.css';
import { type JSX, render } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { urlOf } from '../api.ts';
import { isPast } from '../moment.ts';
import { type Route, linkTo, useRoute } from '../route.ts';
import { SessionProvider, UserMenu } from '../session.tsx';
import { TimeFrame } from '../time-bar.tsx';
import { AssignmentsView } from './assignments.tsx';
import { JobsView } from './jobs.tsx';
import { LocksView } from './locks.tsx';
import { LogView } from './log.tsx';
import { MeasurementsView } from './measurements.tsx';
import { NodesView } from './nodes.tsx';
import { Overview } from './overview.tsx';
import { QueuesView } from './queues.tsx';
import { TimelineView } from './timeline.tsx';
import { TrainingView } from './training.tsx';
import { WebhooksView } from './webhooks.tsx';
import { WorkView } from './work.tsx';

interface View {
  /** The view's segment in the URL, such as `work` in `#/work`. */
  readonly name: string;
  readonly title: string;
  readonly show: (props: { readonly route: Route }) => JSX.Element;
}

const OVERVIEW: View = { name: '', title: 'Overview', show: Overview };

const GROUPS: Readonly<Record<string, readonly View[]>> = {
  '': [OVERVIEW],
  Work: [
    { name: 'work', title: 'Items', show: WorkView },
    { name: 'queues', title: 'Queues', show: QueuesView },
    { name: 'training', title: 'Training', show: TrainingView },
  ],
  Fleet: [
    { name: 'nodes', title: 'Machines', show: NodesView },
    { name: 'timeline', title: 'Timeline', show: TimelineView },
    { name: 'assignments', title: 'Assignments', show: AssignmentsView },
    { name: 'locks', title: 'Locks', show: LocksView },
  ],
  Datacenters: [
    { name: 'jobs', title: 'Jobs', show: JobsView },
    { name: 'measurements', title: 'Measurements', show: MeasurementsView },
  ],
  Audit: [
    { name: 'log', title: 'Log', show: LogView },
    { name: 'webhooks', title: 'Webhooks', show: WebhooksView },
  ],
};
const VIEWS = Object.values(GROUPS).flat();

/** Renders the navigation: a column beside the view, or on a phone a menu above it. */
function Sidebar({ shown }: { readonly shown: View }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <header class={isOpen ? 'sidebar open' : 'sidebar'}>
      <a class="brand" href={linkTo('')}>
        Quorate
      </a>
      <button type="button" class="menu" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        Menu
      </button>
      <nav aria-label="Views" onClick={() => setOpen(false)}>
        {Object.entries(GROUPS).map(([group, views]) => (
          <div key={group} role="group" aria-label={group}>
            {group !== '' && <span aria-hidden="true">{group}</span>}
            {views.map(({ name, title }) => (
              <a
                key={name}
                href={linkTo(name)}
                aria-current={shown.name === name ? 'page' : undefined}
              >
                {title}
              </a>
            ))}
          </div>
        ))}
      </nav>
      <div class="sidebar-end">
        <UserMenu />
        <a href={urlOf('/docs')}>API</a>
        <a href={urlOf('/metrics')}>Metrics</a>
      </div>
    </header>
  );
}

/** The dashboard for a user with at least the reader role. */
function Page(): JSX.Element {
  const route = useRoute();
  const view = VIEWS.find(({ name }) => name === route.view) ?? OVERVIEW;
  const Shown = view.show;
  const title = `${route.id || view.title}${isPast() ? ' (past)' : ''} · Quorate`;
  useEffect(() => {
    document.title = title;
  }, [title]);
  useEffect(() => scrollTo(0, 0), [view, route.id]);
  return (
    <div class="shell" data-past={isPast()}>
      <Sidebar shown={view} />
      <div class="content">
        <TimeFrame>{() => <Shown key={route.id} route={route} />}</TimeFrame>
      </div>
    </div>
  );
}

function start(): void {
  render(
    <SessionProvider>
      <Page />
    </SessionProvider>,
    document.querySelector('#page') as Element,
  );
}

// Charts read their colours from the style sheet, which may arrive after this script.
if (document.readyState === 'complete') start();
else addEventListener('load', start);
