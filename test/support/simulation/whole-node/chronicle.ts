/** The reference log that laws compare nodes with. The first node to apply an index defines its entry and outcome. */
import type { GroupId } from '../../../../src/log/format/group.ts';

export interface Decided {
  readonly frame: Buffer;
  readonly outcome: Uint8Array;
  readonly by: string;
}

export class Chronicle {
  readonly group: GroupId;
  readonly #decided: Decided[] = [];

  constructor(group: GroupId) {
    this.group = group;
  }

  get last(): number {
    return this.#decided.length;
  }

  at(index: number): Decided | undefined {
    return this.#decided[index - 1];
  }

  push(decided: Decided): void {
    this.#decided.push(decided);
  }

  frames(): readonly Buffer[] {
    return this.#decided.map(({ frame }) => frame);
  }
}

export class Chronicles {
  readonly #chronicles = new Map<string, Chronicle>();

  of(group: GroupId): Chronicle {
    const name = `${group.id}@${group.incarnation}`;
    const chronicle = this.#chronicles.get(name) ?? new Chronicle(group);
    this.#chronicles.set(name, chronicle);
    return chronicle;
  }

  all(): readonly Chronicle[] {
    return [...this.#chronicles.values()];
  }
}
