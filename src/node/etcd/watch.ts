/** One watch on one member of etcd. It ends at the first error, and is not resumed. */
import { status } from '@grpc/grpc-js';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { EtcdError, KeyChange, KeyRange, Watcher } from '../../protocols/etcd/etcd-store.ts';
import { CallError, type Failure } from './call-error.ts';
import type { Member, WatchStream } from './member.ts';
import { DELETED, type WatchResponse } from './rpc.ts';

const START_MS: Milliseconds = 5_000;

export class Watch {
  readonly member: Member;
  /** Undefined once the watch is over. */
  #watcher: Watcher | undefined;
  #stream: WatchStream | undefined;
  readonly #cancelTimer: () => void;

  constructor(member: Member, range: KeyRange, watcher: Watcher, clock: Clock) {
    this.member = member;
    this.#watcher = watcher;
    this.#cancelTimer = clock.after(START_MS, () =>
      this.#fail({ code: status.DEADLINE_EXCEEDED, details: 'Deadline exceeded' }),
    );
    member.openWatch().then(
      (stream) => this.#listen(stream, range),
      (error: EtcdError) => this.end(error),
    );
  }

  /** Ends the watch without a call to the watcher. */
  cancel(): void {
    this.#watcher = undefined;
    this.#cancelTimer();
    this.#stream?.cancel();
  }

  end(error: EtcdError): void {
    const watcher = this.#watcher;
    this.cancel();
    watcher?.ended(error);
  }

  #fail(failure: Failure): void {
    this.end(new CallError(this.member.endpoint, failure));
  }

  #listen(stream: WatchStream, range: KeyRange): void {
    this.#stream = stream;
    stream.on('data', (response: WatchResponse) => this.#receive(response));
    stream.on('error', (failure: Failure) => this.#fail(failure));
    stream.on('status', (failure: Failure) => this.#fail(failure));
    if (this.#watcher === undefined) stream.cancel();
    else stream.write({ create: range });
  }

  #receive({ created, canceled, cancelReason, events }: WatchResponse): void {
    if (canceled) this.#fail({ code: status.ABORTED, details: cancelReason || 'watch cancelled' });
    else if (created) this.#start();
    else this.#report(events);
  }

  #start(): void {
    this.#cancelTimer();
    this.#watcher?.started();
  }

  #report(events: WatchResponse['events']): void {
    if (events.length > 0) this.#watcher?.changed(events.map(changeOf));
  }
}

function changeOf({ type, kv }: WatchResponse['events'][number]): KeyChange {
  return { key: kv.key, value: type === DELETED ? undefined : kv.value };
}
