/** Makes an example of each fact by applying commands. A new fact needs a step in one of the scenes. */
import { GROUP_PROJECTIONS, MAIN_PROJECTIONS } from '../../src/projections/registry.ts';
import type { Projection } from '../../src/projections/state-machine/projection.ts';
import { insideGroup, JOB_SCENES } from './job-scenes.ts';
import { type Example, Scene } from './scene.ts';
import { WORK_SCENES } from './work-scenes.ts';

function cluster(scene: Scene): void {
  const hash = '5e'.repeat(32);
  scene.do('correct_clock', { ahead: 1500 });
  scene.do('state_root', { at_index: 3, digest: hash, roots: { locks: hash }, rules: 3 });
  scene.do('open_client_session', { nonce: 81_723 });
  scene.do('close_session', { session: scene.do('open_session') });
  scene.do('report_divergence', {
    group: 'main',
    entry: 4,
    node_id: 'node-1',
    other: 'node-2',
    verdict: 'right',
  });
  scene.do('begin_history', { history: '9b1f', base: '7d0c', after: 9 });
}

function locks(scene: Scene): void {
  const of = (owner: string) => ({ name: 'nightly', owner });
  const token = scene.do('acquire_lock', { ...of('ann'), ttl_seconds: 10, lock_delay_seconds: 1 });
  scene.wait(5);
  scene.do('renew_lock', { ...of('ann'), token });
  scene.wait(10);
  scene.wait(1);
  scene.do('acquire_lock', of('ann'));
  for (const owner of ['bob', 'cem', 'dan', 'eve']) scene.do('join_lock_line', of(owner));
  scene.do('leave_lock_line', of('eve'));
  scene.do('release_lock', of('ann'));
  scene.wait(3);
  scene.wait(1);
  scene.do('join_lock_line', of('dan'));
}

function webhooks(scene: Scene): void {
  const id = 'alerts';
  const incarnation = scene.do('put_webhook', { id, url: 'https://hooks.example/quorate' });
  scene.do('test_webhook', { id });
  scene.elect('node-2');
  for (const error of ['the receiver answered 503', null])
    scene.do('record_webhook_attempt', { id, incarnation, sequence: 1, error });
  scene.do('skip_webhook_events', { id, through: 2 });
  scene.do('reseal_webhook', { id, sealed: 'encrypted' });
  scene.do('delete_webhook', { id });
}

function play(
  script: (scene: Scene) => void,
  projections: readonly Projection[],
): readonly Example[] {
  const scene = new Scene(projections);
  script(scene);
  return scene.examples;
}

/** Returns the first example of each type of fact. */
export function makeExamples(): ReadonlyMap<string, Example> {
  const inMain = [...WORK_SCENES, locks, ...JOB_SCENES, webhooks, cluster];
  const all = [
    ...inMain.flatMap((script) => play(script, MAIN_PROJECTIONS)),
    ...play(insideGroup, GROUP_PROJECTIONS.job),
  ];
  return new Map(all.toReversed().map((example) => [example.fact.type, example]));
}
