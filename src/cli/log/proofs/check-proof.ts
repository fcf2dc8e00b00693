/** `quorate log check-proof` checks a proof against trusted keys, without a cluster. */
import { type EntryJson, recordedEntryJson } from '../../../api/wire/entry.ts';
import { decodeEntry } from '../../../log/format/command.ts';
import { leadsToRoot } from '../../../log/proofs/entry-proof.ts';
import { EXIT } from '../../terminal/exit.ts';
import { formatColumns, formatTime } from '../../terminal/layout.ts';
import type { Report } from '../../terminal/report.ts';
import type { Invocation } from '../../terminal/screen.ts';
import { escapeControls } from '../../../base/terminal-text.ts';
import {
  checkpointJson,
  groupOf,
  readKeys,
  readProof,
  rejection,
  requireSigners,
} from './proof-files.ts';

export interface CheckProofOptions {
  readonly keys: string;
}

export async function logCheckProof(
  { screen }: Invocation,
  options: CheckProofOptions,
  file: string,
): Promise<Report> {
  const [proof, keys] = [await readProof(file), await readKeys(options.keys)];
  const signers = requireSigners(proof.checkpoint, keys);
  if (!leadsToRoot(proof))
    throw rejection(
      `${file} proves nothing: its entry, index or hashes are not those that were signed`,
    );
  const entry = recordedEntryJson(decodeEntry(proof.entry.frame), proof.entry.outcome);
  const checkpoint = checkpointJson(proof.checkpoint);
  const facts = [
    ['log', `cluster ${checkpoint.cluster_id}, group ${groupOf(proof.checkpoint)}`],
    ['history', checkpoint.history],
    ['signed', `entries ${checkpoint.first} to ${checkpoint.last}, by ${signers.join(', ')}`],
    ...describeEntry(entry),
  ];
  const lines = formatColumns(facts.map((row) => row.map(escapeControls)));
  const verdict = screen.paint('green', `the signed log has entry ${entry.index} as shown`);
  return {
    exit: EXIT.fine,
    data: { checkpoint, signed_by: signers, entry },
    lines: [...lines, verdict],
  };
}

function describeEntry({
  index,
  at,
  type,
  actor,
  data,
  outcome,
  facts,
  refusal,
}: EntryJson): string[][] {
  return [
    ['entry', `${index}, ${type}`],
    ['time', formatTime(at)],
    ['actor', actor ?? '-'],
    ['data', JSON.stringify(data)],
    ['outcome', refusal === undefined ? outcome : `${outcome}: ${refusal.detail}`],
    ...facts.map((fact) => ['fact', JSON.stringify(fact)]),
  ];
}
