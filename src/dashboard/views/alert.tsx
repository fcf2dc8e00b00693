/** The page of one alert, with the items or the nodes that it is about. */
import type { JSX } from 'preact';
import type { Alert, Overview } from '../../api/responses/overview.ts';
import { Heading, PollView } from '../components.tsx';
import type { PollResult } from '../hooks.ts';
import { AlertLine } from './alerts.tsx';
import { ClusterCard } from './cluster.tsx';
import { ItemList } from './work.tsx';

function Rows({ alert }: { readonly alert: Alert }): JSX.Element {
  if (alert.about !== 'items') return <ClusterCard />;
  return <ItemList path={`/v1/overview/alerts/${encodeURIComponent(alert.alert_id)}`} />;
}

interface AlertViewProps {
  readonly id: string;
  readonly overview: PollResult<Overview>;
}

export function AlertView({ id, overview }: AlertViewProps): JSX.Element {
  return (
    <>
      <Heading title="Problem" parent={['', 'Overview']} />
      <PollView of={overview}>
        {({ alerts }) => {
          const alert = alerts.find(({ alert_id }) => alert_id === id);
          if (alert === undefined)
            return <p class="empty">There is no such problem at this moment.</p>;
          return (
            <>
              <section class="card alerts">
                <AlertLine alert={alert} />
              </section>
              <Rows alert={alert} />
            </>
          );
        }}
      </PollView>
    </>
  );
}
