/** Formats what a job has said about itself, its progress and its error, for `work list` and `work show`. */
import type { WorkProgress } from '../../api/responses/output.ts';
import { plainText } from '../../worker/output/job-text.ts';
import { formatRelativeTime } from '../terminal/layout.ts';
import { escapeControls, truncateToWidth } from '../../base/terminal-text.ts';

/** The width of the message in a list. */
const CELL_WIDTH = 40;

type Fact = readonly [label: string, value: string];

interface Reporting {
  readonly work_id: string;
  readonly progress?: WorkProgress | undefined;
}

/** Formats the cell of a list, such as `40% epoch 4`. */
export function formatProgress({ progress }: Reporting): string {
  return progress === undefined ? '-' : truncateToWidth(describe(progress), CELL_WIDTH);
}

export function progressFacts({ progress }: Reporting, now: number): readonly Fact[] {
  if (progress === undefined) return [];
  return [['progress', `${describe(progress)} (${formatRelativeTime(progress.at, now)})`]];
}

function describe({ fraction, message }: WorkProgress): string {
  // Rounding down keeps 100% for work that is done. The addend makes up for 0.29 × 100 being less than 29.
  const percent = fraction === null ? '' : `${Math.floor(fraction * 100 + 1e-9)}% `;
  return `${percent}${escapeControls(message)}`.trim();
}

/** Returns a field for each line of an error. A blank line becomes a space, because an empty field is left out. */
export function errorFacts(error: string | null): readonly Fact[] {
  const text = plainText(error ?? '').trimEnd();
  if (text === '') return [];
  const lines = text.replaceAll('\t', '    ').split('\n');
  return lines.map((line, at) => [at === 0 ? 'error' : '', line || ' ']);
}
