/** Assembles Raft on a real node. */
import { realClock, yieldTurn } from '../../base/real-clock.ts';
import type { MemberEngine } from '../../protocols/engine.ts';
import type { Trace } from '../../protocols/raft/core/input.ts';
import { Exchange } from '../../protocols/raft/exchange.ts';
import { LeaderPreference } from '../../protocols/raft/leader-preference.ts';
import { RaftEngine, type RaftOptions } from '../../protocols/raft/raft-engine.ts';
import { BOUNDS, GROUP_BOUNDS, QUIESCING_TIMING, timingOf } from '../../protocols/raft/timing.ts';
import { routerOptions } from './cluster-network.ts';
import type { EngineAssembly, EngineHost, EngineParts, Engines, EngineStart } from './engines.ts';

/**
 * The log level of each Raft trace. Commits are logged at debug level, because the replicated log already records them.
 */
const LEVELS: Readonly<Record<Trace['kind'], 'debug' | 'info' | 'warn'>> = {
  became: 'info',
  commit: 'debug',
  configuration: 'info',
  refused_vote: 'info',
  lost_entries: 'warn',
};

export function assembleRaft(parts: EngineParts): EngineAssembly & { readonly router: Exchange } {
  const { config, cluster, logger } = parts;
  const router = new Exchange({
    ...routerOptions(logger),
    nodeId: config.nodeId,
    clock: realClock,
    yieldTurn,
    tick: cluster.tickMs,
  });
  return { router, assemble: (host) => new RaftEngines(parts, router, host) };
}

class RaftEngines implements Engines {
  readonly preference: LeaderPreference;
  readonly checks: Engines['checks'];
  readonly backend = undefined;
  readonly loops = [];
  readonly sections = {};
  readonly #parts: EngineParts;
  readonly #exchange: Exchange;
  readonly #host: EngineHost;
  #main: RaftEngine | undefined;

  constructor(parts: EngineParts, exchange: Exchange, host: EngineHost) {
    const { config, log, logger } = parts;
    this.#parts = parts;
    this.#exchange = exchange;
    this.#host = host;
    this.preference = new LeaderPreference({
      ...config.consensus,
      nodeId: config.nodeId,
      clock: host.clocks,
      exchange,
      engine: () => this.#main as RaftEngine,
      tables: () => host.main()?.machine.tables,
      isDiskFull: () => log.usage().disk_level === 'reject',
      onHandOver: (to, why) => logger.info({ to, why }, 'handing_over_by_preference'),
    });
    this.checks = [this.preference];
  }

  async startMain(start: EngineStart): Promise<MemberEngine> {
    this.#main = await RaftEngine.start({
      ...this.#optionsOf(start),
      timing: timingOf(this.#parts.cluster),
      bounds: BOUNDS,
      order: this.preference.order,
      onTrace: (trace) => this.#onMainTrace(trace),
    });
    return this.#main;
  }

  startGroup(start: EngineStart): Promise<RaftEngine> {
    return RaftEngine.start({
      ...this.#optionsOf(start),
      timing: { ...timingOf(this.#parts.cluster), ...QUIESCING_TIMING },
      bounds: GROUP_BOUNDS,
      onTrace: (trace) => this.#onGroupTrace(start.group.id, trace),
    });
  }

  start(): void {
    // Each group runs its own timers.
  }

  stop(): Promise<void> {
    return Promise.resolve();
  }

  #optionsOf(start: EngineStart): Omit<RaftOptions, 'timing' | 'bounds' | 'onTrace'> {
    const { config, log, logger, onFault } = this.#parts;
    const { clocks } = this.#host;
    return {
      ...start,
      yieldTurn,
      log,
      nodeId: config.nodeId,
      clock: clocks,
      random: () => clocks.electionJitter(Math.random()),
      exchange: this.#exchange,
      onError: (error) => logger.warn({ group: start.group.id, err: error }, 'raft'),
      onFault,
    };
  }

  /**
   * Logs a trace of a group other than `main`. There may be thousands of groups, so everything except warnings is
   * logged at debug level.
   */
  #onGroupTrace(group: string, trace: Trace): void {
    const level = LEVELS[trace.kind] === 'warn' ? 'warn' : 'debug';
    this.#parts.logger[level]({ group, ...trace }, `raft_${trace.kind}`);
  }

  #onMainTrace(trace: Trace): void {
    this.#parts.logger[LEVELS[trace.kind]](trace, `raft_${trace.kind}`);
    if (trace.kind === 'configuration') this.#host.onMembers(trace.configuration);
    if (trace.kind === 'became' && trace.role === 'leader') this.#host.onLeading();
  }
}
