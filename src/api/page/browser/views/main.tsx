/** The entry point of the dashboard. To add a view, create a file in `views/` and list it in VIEWS. */
import { type JSX, render } from 'preact';
import { useEffect } from 'preact/hooks';
import { useSampling } from '../history.ts';
import { type Route, linkTo, useRoute } from '../route.ts';
import { SessionProvider, UserMenu } from '../session.tsx';
import '../style.css';
import { AssignmentsView } from './assignments.tsx';
import { JobsView } from './jobs.tsx';
import { LocksView } from './locks.tsx';
import { LogView } from './log.tsx';
import { MeasurementsView } from './measurements.tsx';
import { NodesView } from './nodes.tsx';
import { Overview } from './overview.tsx';
import { QueuesView } from './queues.tsx';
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

const VIEWS: readonly View[] = [
  OVERVIEW,
  { name: 'queues', title: 'Queues', show: QueuesView },
  { name: 'work', title: 'Work', show: WorkView },
  { name: 'nodes', title: 'Nodes', show: NodesView },
  { name: 'jobs', title: 'Jobs', show: JobsView },
  { name: 'measurements', title: 'Measurements', show: MeasurementsView },
  { name: 'locks', title: 'Locks', show: LocksView },
  { name: 'assignments', title: 'Assignments', show: AssignmentsView },
  { name: 'training', title: 'Training', show: TrainingView },
  { name: 'webhooks', title: 'Webhooks', show: WebhooksView },
  { name: 'log', title: 'Log', show: LogView },
];

/** The dashboard for a user with at least the reader role. */
function Page(): JSX.Element {
  useSampling();
  const route = useRoute();
  const view = VIEWS.find(({ name }) => name === route.view) ?? OVERVIEW;
  const Shown = view.show;
  useEffect(() => {
    document.title = `${route.id === '' ? view.title : route.id} · Quorate`;
  }, [view, route.id]);
  return (
    <>
      <header>
        <a class="brand" href="#/">
          Quorate
        </a>
        <nav aria-label="Views">
          {VIEWS.map(({ name, title }) => (
            <a
              key={name}
              href={linkTo(name)}
              aria-current={view.name === name ? 'page' : undefined}
            >
              {title}
            </a>
          ))}
        </nav>
        <UserMenu />
      </header>
      <main>
        <Shown route={route} />
      </main>
      <footer>
        <a href="/docs">API</a> <a href="/metrics">Metrics</a>
      </footer>
    </>
  );
}

const place = document.querySelector('#page');
if (place !== null)
  render(
    <SessionProvider>
      <Page />
    </SessionProvider>,
    place,
  );
