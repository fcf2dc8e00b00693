/**
 * Starts and stops several nodes on this machine as one unit.
 *
 * ```
 *  starting ── every node is ready ───────▶ running ── stop ──▶ stopping ─▶ ended
 *     └── a node exits, or the start times out ────────────────────▲
 * ```
 *
 * If a node exits while the others run, its last output lines are printed. The node is not restarted, so that users can
 * watch the others continue without it.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import type { Screen } from '../terminal/screen.ts';
import { LocalNode, type LocalNodeOptions, type NodeExit } from './local-node.ts';
import { summarizeLine } from './log-summary.ts';

/** Timeout from launch until every node is ready. */
const READY_MS_MAX = 60_000;
const POLL_MS = 50;

export type NodePlan = Omit<LocalNodeOptions, 'onLine'>;

export class LocalCluster {
  readonly nodes: readonly LocalNode[];
  /** Resolves when all nodes have exited. */
  readonly ended: Promise<readonly NodeExit[]>;
  readonly #screen: Screen;
  #phase: 'starting' | 'running' | 'stopping' = 'starting';
  #failed: LocalNode | undefined;
  #stopping: Promise<readonly NodeExit[]> | undefined;

  private constructor(screen: Screen, plans: readonly NodePlan[]) {
    this.#screen = screen;
    this.nodes = plans.map((plan) =>
      LocalNode.launch({ ...plan, onLine: (line) => this.#onLine(plan.id, line) }),
    );
    this.ended = Promise.all(this.nodes.map((node) => this.#end(node)));
  }

  static launch(screen: Screen, plans: readonly NodePlan[]): LocalCluster {
    return new LocalCluster(screen, plans);
  }

  /**
   * Waits until every node is ready. A node whose disk or memory is full is reported but not waited for, because it
   * must keep running for its work to be completed or purged.
   * @returns false if the cluster was stopped in the meantime.
   * @throws CommandError if a node exits or the start times out. All nodes are stopped first.
   */
  async ready(): Promise<boolean> {
    const deadline = performance.now() + READY_MS_MAX;
    while (this.#phase === 'starting') {
      const [reason] = await this.#reasons({ ignore: 'space' });
      if (reason === undefined) await this.#run();
      else await this.#waitOn(deadline, reason);
    }
    return this.#phase === 'running';
  }

  /** Stops the running nodes, waits for them, and returns their exit statuses. Idempotent. */
  stop(): Promise<readonly NodeExit[]> {
    this.#phase = 'stopping';
    this.#stopping ??= Promise.all(
      this.nodes.filter(({ isRunning }) => isRunning).map((node) => node.stop()),
    );
    return this.#stopping;
  }

  /** Returns one line with the reason for each node that is not ready. */
  async #reasons(query?: Readonly<Record<string, string>>): Promise<readonly string[]> {
    const reasons = await Promise.all(this.nodes.map((node) => node.unreadiness(query)));
    return this.nodes.flatMap(({ id }, at) =>
      reasons[at] === undefined ? [] : [`${id}: ${reasons[at]}`],
    );
  }

  async #run(): Promise<void> {
    for (const reason of await this.#reasons())
      this.#screen.printStderr(this.#screen.paint('red', reason));
    if (this.#phase === 'starting') this.#phase = 'running';
  }

  async #waitOn(deadline: number, reason: string): Promise<void> {
    if (this.#failed !== undefined) await this.#giveUp(`${this.#failed.id} did not start`);
    if (performance.now() > deadline)
      await this.#giveUp(`the nodes were not ready in time (${reason})`);
    await pause(POLL_MS);
  }

  async #giveUp(why: string): Promise<never> {
    const exit = exitOf(this.#failed);
    await this.stop();
    throw new CommandError(exit, `${why}; the others were stopped`);
  }

  async #end(node: LocalNode): Promise<NodeExit> {
    const ending = await node.ended;
    if (this.#phase !== 'stopping') this.#reportExit(node, ending);
    return ending;
  }

  /** Reports a node that exited unexpectedly. */
  #reportExit(node: LocalNode, { code, signal }: NodeExit): void {
    this.#failed = node;
    const how = signal ?? `exit code ${code}`;
    this.#print(node.id, this.#screen.paint('red', `ended unexpectedly (${how})`));
    // A node killed by SIGKILL logs nothing about its exit, so its last lines are of no use.
    if (signal !== 'SIGKILL') for (const line of node.lastLines) this.#print(node.id, `  ${line}`);
    this.#printRestartHint(node);
  }

  #printRestartHint(node: LocalNode): void {
    if (this.#phase === 'running') this.#print(node.id, `start it again: ${node.command}`);
  }

  #onLine(id: string, line: string): void {
    const news = summarizeLine(line);
    if (news === undefined) return;
    if (news.early || this.#phase === 'running')
      this.#print(id, this.#screen.paint(news.colour, news.text));
  }

  #print(id: string, text: string): void {
    this.#screen.printStderr(`${this.#screen.paint('bold', id)} │ ${text}`);
  }
}

/**
 * Returns the exit code of the node that failed to start, which identifies the cause, such as the disk or the
 * configuration.
 */
function exitOf(failed: LocalNode | undefined): Exit {
  const code = failed?.exitStatus?.code;
  const known = Object.values(EXIT).find((exit) => exit === code);
  return known ?? EXIT.finding;
}
