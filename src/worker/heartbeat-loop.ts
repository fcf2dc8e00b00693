/**
 * Sends the heartbeats of a machine that stores no log, until it is stopped. Used by `quorate agent` and `quorate
 * worker`.
 *
 * ```
 *  register ─▶ report ─▶ wait for the service's interval ─▶ report … ─▶ stopped ─▶ final report: the machine leaves
 *                 └─▶ no node responds: log once and retry
 * ```
 */
import { sleepUnlessAborted } from '../base/sleep.ts';
import type { Client, NewNode } from '../client/client.ts';
import { QuorateError } from '../client/client.ts';
import { isTransient } from '../client/connection/retry-policy.ts';
import type { Clock, Milliseconds } from '../base/time.ts';
import type { HostMonitor } from '../node/services/host-load.ts';
import type { HeartbeatResult } from '../protocols/fleet/fleet.ts';
import { type Registration, mergeRegistration } from '../protocols/fleet/registration.ts';
import { Reporter } from '../protocols/fleet/reporter.ts';
import type { Report } from '../protocols/fleet/report.ts';
import type { Invitation } from '../protocols/swim/invitation.ts';
import type { GossipRunner } from './gossip-runner.ts';

/** The heartbeat interval until the service has returned one. */
const INTERVAL_MS: Milliseconds = 5_000;
/** The retry delay after a rejection that needs an operator. */
const REFUSED_MS: Milliseconds = 60_000;
/** The retry delay while another machine has this name. That machine may be one that this one replaces. */
const NAME_REFUSED_MS: Milliseconds = 10_000;
/** The retry delay until a leader has responded, because claims wait for that. */
const FIRST_RETRY_MS: Milliseconds = 500;
/** How long claims wait for the first response before the user is told. */
const FIRST_MS: Milliseconds = 2_000;
/** Errors that mean that no leader has seen the heartbeat. */
const UNANSWERED: ReadonlySet<string> = new Set([
  'unreachable',
  'no-leader',
  'not-leader',
  'recovering',
  'shutting-down',
]);
/** The timeout of the final report, so that an unreachable service does not hold up the exit. */
const LEAVE_MS: Milliseconds = 2_000;

export interface HeartbeatLoopOptions {
  readonly client: Client;
  readonly clock: Clock;
  readonly machine: Pick<HostMonitor, 'origin' | 'load'>;
  readonly node: Registration;
  readonly gossiping: Pick<GossipRunner, 'follow' | 'stop'>;
  /** Prints a status line. A repeated error is printed only once. */
  readonly tell: (line: string) => void;
  /** Reports whether this error should end the loop. */
  readonly isFatal: (refusal: QuorateError) => boolean;
}

export class HeartbeatLoop {
  readonly #options: HeartbeatLoopOptions;
  readonly #reporter: Reporter;
  #interval = INTERVAL_MS;
  #timeout: Milliseconds | undefined;
  #invitation: Invitation | undefined;
  #trouble = '';
  #isHeard = false;
  #nameState: 'unchecked' | 'usable' | 'refused' = 'unchecked';
  /** The pending calls of `process`, one for each claim loop. */
  readonly #waiting: (() => void)[] = [];

  constructor(options: HeartbeatLoopOptions) {
    this.#options = options;
    const { machine } = options;
    this.#reporter = new Reporter({
      origin: machine.origin,
      load: () => machine.load(),
      register: () => this.#register(),
      report: (report) => this.#report(report),
    });
  }

  /**
   * Sends heartbeats until `signal` aborts. Resolves after the final report.
   * @throws QuorateError if a rejection is fatal.
   */
  async run(signal: AbortSignal): Promise<void> {
    let delay: Milliseconds = 0;
    const cancelNotice = this.#options.clock.after(FIRST_MS, () => this.#tellIfWaiting());
    try {
      while (await sleepUnlessAborted(this.#options.clock, delay, signal))
        delay = await this.#beat();
    } finally {
      cancelNotice();
      // A loop that has failed must not hold up claims.
      if (this.#nameState === 'unchecked') this.#setNameState('usable');
      await this.#options.gossiping.stop();
    }
    this.#timeout = LEAVE_MS;
    // If no node responds, the machine is declared dead after PEER_TIMEOUT instead.
    await this.#reporter.leave().catch(() => undefined);
  }

  /**
   * Returns the number of this process, or undefined if no heartbeat has been acknowledged. Stays pending until the
   * service has responded to a heartbeat, and while it refuses this machine's name.
   */
  async process(): Promise<number | undefined> {
    if (this.#nameState !== 'usable')
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    return this.#isHeard ? this.#options.machine.origin.process : undefined;
  }

  /** Reports whether the service has answered that another machine has this name. */
  get isNameRefused(): boolean {
    return this.#nameState === 'refused';
  }

  #tellIfWaiting(): void {
    if (this.#nameState === 'unchecked' && this.#waiting.length > 0)
      this.#options.tell(
        `${this.#name} waits for a node to answer, and claims nothing until then; check --url if this lasts`,
      );
  }

  #setNameState(state: 'usable' | 'refused'): void {
    this.#nameState = state;
    if (state === 'usable') for (const resume of this.#waiting.splice(0)) resume();
  }

  /** Sends one heartbeat, and returns the delay until the next. */
  async #beat(): Promise<Milliseconds> {
    try {
      await this.#reporter.beat();
      this.#isHeard = true;
      this.#setNameState('usable');
      await this.#options.gossiping.follow(this.#invitation);
      if (this.#trouble !== '') this.#options.tell(`reports of ${this.#name} arrive again`);
      this.#trouble = '';
      return this.#interval;
    } catch (error) {
      return this.#handleError(error);
    }
  }

  #handleError(error: unknown): Milliseconds {
    if (!(error instanceof QuorateError) || this.#options.isFatal(error)) throw error;
    this.#logOnce(error);
    return this.#recordRefusal(error) ?? delayAfter(error, this.#interval);
  }

  /** Updates what is known about the name. Returns the retry delay if claims have to go on waiting. */
  #recordRefusal({ code, problem }: QuorateError): Milliseconds | undefined {
    if (code === 'conflict' && 'machine' in problem) this.#setNameState('refused');
    return this.isNameRefused ? NAME_REFUSED_MS : this.#recordFirstResponse(code);
  }

  #recordFirstResponse(code: string): Milliseconds | undefined {
    if (this.#nameState === 'unchecked' && UNANSWERED.has(code)) return FIRST_RETRY_MS;
    // A node that takes no heartbeats, such as one of an older release, may still grant claims.
    this.#setNameState('usable');
    return undefined;
  }

  #logOnce({ code, detail }: QuorateError): void {
    if (this.#trouble !== code)
      this.#options.tell(`reports of ${this.#name} do not arrive: ${detail}`);
    this.#trouble = code;
  }

  get #name(): string {
    return this.#options.node.node_id;
  }

  async #register(): Promise<void> {
    const { client, node } = this.#options;
    const known = await client.nodes.get(node.node_id);
    await client.nodes.register(mergeRegistration(node, known) satisfies NewNode);
  }

  async #report(report: Report): Promise<HeartbeatResult> {
    const { client } = this.#options;
    try {
      const heard = await client.nodes.report(this.#name, report, { timeoutMs: this.#timeout });
      this.#interval = heard.interval_ms;
      this.#invitation = heard.gossip;
      return { kind: 'heard', is_drained: heard.is_drained };
    } catch (error) {
      if (error instanceof QuorateError && error.code === 'not-found')
        return { kind: 'unknown-node' };
      throw error;
    }
  }
}

function delayAfter(error: QuorateError, interval: Milliseconds): Milliseconds {
  return isTransient(error) ? interval : REFUSED_MS;
}
