/**
 * The webhook service of a node. It encrypts webhook secrets and reports divergences. On the leader it also delivers
 * events.
 */
import { randomBytes } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import type { Logger } from 'pino';
import { withTimeout } from '../../base/deadline.ts';
import { readProxyChoice } from '../../base/env-proxy.ts';
import { setSecretEncryption } from '../../api/endpoint/proposal.ts';
import type { WebhookConfig } from '../../config/webhooks.ts';
import {
  allWebhooks,
  OUTBOX,
  subscribers,
  type WebhookRow,
} from '../../projections/webhooks/outbox.ts';
import type { FoundDivergence } from '../../protocols/group/digest-check.ts';
import type { Group } from '../../protocols/group/group.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';
import { Deliveries } from '../../protocols/webhooks/deliveries.ts';
import { Keyring } from '../../protocols/webhooks/keyring.ts';
import { post } from '../../protocols/webhooks/post.ts';
import { realClock } from '../../base/real-clock.ts';
import { VERSION } from '../../base/version.ts';

const INTERVAL_MS = 1_000;
/** The debounce delay, so that entries applied together trigger one check. */
const LOOK_MS = 10;
/** How long a divergence report waits for a leader. */
const REPORT_MS_MAX = 5_000;

export interface WebhookServiceOptions {
  readonly config: { readonly nodeId: string; readonly webhooks: WebhookConfig };
  readonly main: Group;
  readonly groups: { awake(): Iterable<Group> };
  readonly logger: Logger;
}

export class WebhookService {
  readonly #options: WebhookServiceOptions;
  readonly #keyring: Keyring | undefined;
  readonly #deliveries: Deliveries;
  readonly #loop: Loop;
  readonly #reported = new WeakSet<FoundDivergence>();
  #cancelLook: (() => void) | undefined;
  #unlisten: (() => void) | undefined;

  constructor(options: WebhookServiceOptions) {
    this.#options = options;
    const { config, main, logger } = options;
    const { key, formerKey, allow, timeout, retry } = config.webhooks;
    const keyring = key === undefined ? undefined : new Keyring({ key, formerKey, randomBytes });
    if (keyring !== undefined) setSecretEncryption(main, { keyring, allow });
    const clock = realClock;
    const resolve = (host: string) => lookup(host, { all: true });
    const proxies = readProxyChoice(process);
    const posting = { allow, timeout, clock, resolve, proxies, userAgent: `quorate/${VERSION}` };
    const onError = (err: unknown): void => logger.error({ loop: 'webhooks', err }, 'loop_failed');
    this.#keyring = keyring;
    this.#deliveries = new Deliveries({
      group: main,
      clock,
      keyring,
      retry,
      random: Math.random,
      post: (url, message, signal) => post(posting, url, message, signal),
      onFailure: (webhook, reason) => logger.warn({ webhook, reason }, 'webhook_failed'),
      onError,
    });
    this.#loop = new Loop({
      name: 'webhooks',
      clock,
      interval: INTERVAL_MS,
      run: () => this.#round(),
      onError,
    });
  }

  start(): void {
    this.#unlisten = this.#options.main.onApplied(() => this.#lookSoon());
    this.#loop.start().poke();
  }

  /** Resolves when no proposal is in flight. Without a quorum, that happens only after the group has stopped. */
  async stop(): Promise<void> {
    this.#unlisten?.();
    this.#cancelLook?.();
    await Promise.all([this.#deliveries.stop(), this.#loop.stop()]);
  }

  status(): LoopStatus {
    return this.#loop.status();
  }

  #lookSoon(): void {
    if (this.#options.main.machine.tables.of(OUTBOX).size === 0) return;
    this.#cancelLook ??= realClock.after(LOOK_MS, () => {
      this.#cancelLook = undefined;
      this.#deliveries.look();
    });
  }

  async #round(): Promise<void> {
    const { main, groups } = this.#options;
    const { tables } = main.machine;
    this.#deliveries.look();
    if (main.isLeader) await Promise.all(allWebhooks(tables).map((row) => this.#reencrypt(row)));
    if (subscribers(tables, 'divergence').length === 0) return;
    for (const group of [main, ...groups.awake()]) {
      this.#watch(group);
      await this.#reportDivergence(group);
    }
  }

  /** Installs a hook that reports a fatal divergence before the node stops, because there will be no next round. */
  #watch(group: Group): void {
    const limit = { clock: realClock, within: REPORT_MS_MAX, otherwise: undefined };
    group.digestCheck.beforeFault = () => withTimeout(this.#reportDivergence(group), limit);
  }

  async #reencrypt({ id, sealed, changed_index }: WebhookRow): Promise<void> {
    const renewed = this.#keyring?.reencrypt(id, sealed);
    if (renewed === undefined) return;
    // The write is conditional, so that it cannot overwrite a secret that an operator has set in the meantime.
    const command = {
      type: 'reseal_webhook',
      data: { id, sealed: renewed },
      if_index: changed_index,
      actor: 'duty',
    };
    await this.#options.main.propose(command, 'control');
  }

  /** Writes a divergence that this node detected to the log, so that it is delivered like any other event. */
  async #reportDivergence({ id, digestCheck: comparing }: Group): Promise<void> {
    const { last } = comparing.divergences;
    if (last === null || this.#reported.has(last)) return;
    const { main, config } = this.#options;
    const { index: entry, other, verdict } = last;
    const data = { group: id.id, entry, node_id: config.nodeId, other, verdict };
    const answer = await main.propose(
      { type: 'report_divergence', data, actor: 'duty' },
      'control',
      REPORT_MS_MAX,
    );
    if (answer.kind === 'answered') this.#reported.add(last);
  }
}
