/**
 * Queries the rules versions that other nodes support. A node of the first release does not recognize the request,
 * which implies version 1.
 *
 * ```
 *  request   ["rules", "rules", 0]        shaped like a group request, which the first release rejects without logging
 *  response  [build, newest version]      or ["unknown-group"] from the first release
 * ```
 */
import { type NodeRpc, NOT_UNDERSTOOD, UNKNOWN_GROUP } from '../transport/router.ts';

const RULES_TOPIC = 'rules';
const QUESTION = ['rules', 0] as const;
/** The maximum length of a build name. A longer name in a response is truncated. */
const BUILD_MAX = 100;

/** The newest rules version that a node supports, and its build. */
export interface Support {
  readonly rules_version: number;
  /** The build, or null for the first release, which does not report it. */
  readonly build: string | null;
}

const FIRST_RELEASE: Support = { rules_version: 1, build: null };
const UNKNOWN_TOPIC: ReadonlySet<string> = new Set([UNKNOWN_GROUP, NOT_UNDERSTOOD]);

export class RulesSupport {
  readonly #exchange: NodeRpc;

  constructor(exchange: NodeRpc, own: Support & { readonly build: string }) {
    this.#exchange = exchange;
    exchange.handle(RULES_TOPIC, () => Promise.resolve([own.build, own.rules_version]));
  }

  /** Queries a node. Returns undefined if the node does not respond. */
  async of(nodeId: string): Promise<Support | undefined> {
    try {
      const answer = await this.#exchange.askNode({ nodeId }, RULES_TOPIC, QUESTION);
      const build = answer.text();
      if (UNKNOWN_TOPIC.has(build)) return FIRST_RELEASE;
      return { rules_version: answer.uint(), build: build.slice(0, BUILD_MAX) };
    } catch {
      // The node is unreachable. The next check queries it again.
      return undefined;
    }
  }
}
