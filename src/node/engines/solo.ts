/** Starts the engine of a standalone node, whose log has no other members. */
import type { Config } from '../../config/config.ts';
import { LogError } from '../../log/format/log-error.ts';
import type { Log } from '../../log/log.ts';
import { NO_MEMBERS } from '../../log/format/members.ts';
import type { StartEngine } from '../../protocols/engine.ts';
import { SoloEngine } from '../../protocols/solo/solo-engine.ts';
import { realClock } from '../../base/real-clock.ts';

const MAIN = { id: 'main', incarnation: 0 } as const;

interface SoloParts {
  readonly config: Pick<Config, 'nodeId'>;
  readonly log: Log;
}

export function startSoloEngine({ config, log }: SoloParts): StartEngine {
  return (start) => {
    assertAlone(log);
    return SoloEngine.start({ log, nodeId: config.nodeId, clock: realClock, ...start });
  };
}

/** @throws LogError if the log has other members, because this node would commit entries without them. */
function assertAlone(log: Log): void {
  const others = membersOf(log).filter((id) => id !== log.identity.nodeId);
  if (others.length === 0) return;
  const names = others.join(', ');
  throw new LogError(
    'foreign-store',
    `this log belongs to a cluster with ${names}; start the node with --raft-port or --peers`,
  );
}

function membersOf(log: Log): readonly string[] {
  const { voters, learners } = log.hardState(MAIN)?.members.at(-1)?.configuration ?? NO_MEMBERS;
  return [...voters, ...learners].map(({ id }) => id);
}
