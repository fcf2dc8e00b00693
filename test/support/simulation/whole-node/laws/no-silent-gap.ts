/**
 * I6: a subscriber receives every committed entry once and in order, unless it is notified that its next entry is
 * compacted. Progress messages match the subscriber's cursor.
 */
import { recordedEntryJson } from '../../../../../src/api/wire/entry.ts';
import { decodeEntry } from '../../../../../src/log/format/command.ts';
import type { Decided } from '../chronicle.ts';
import type { Law, Observed } from '../law.ts';
import { MAIN } from '../node.ts';

export function noSilentGap({ chronicles }: Observed, broken: (how: string) => void): Law {
  return {
    name: 'I6: no silent gap',
    followed: (cursor, { prev, last, items }) => {
      if (prev !== cursor)
        broken(`a frame goes on behind ${prev}, and the last ended at ${cursor}`);
      for (const [place, item] of items.entries()) {
        const index = cursor + 1 + place;
        const known = chronicles.of(MAIN).at(index);
        if (item.index !== index) broken(`entry ${item.index} comes after ${index - 1}`);
        else if (known !== undefined && JSON.stringify(item) !== agreed(known))
          broken(`entry ${index} is told otherwise than it was agreed`);
      }
      if (last !== cursor + items.length)
        broken(`a frame ends at ${last}, ${items.length} behind ${cursor}`);
    },
    progressed: (cursor, covered) => {
      if (covered !== cursor) broken(`he is told to be at ${covered}, and is at ${cursor}`);
    },
    compacted: (cursor, oldest) => {
      if (oldest <= cursor + 1) broken(`compacted up to ${oldest}, asked ${cursor + 1}`);
    },
  };
}

function agreed({ frame, outcome }: Decided): string {
  return JSON.stringify(recordedEntryJson(decodeEntry(frame), outcome));
}
