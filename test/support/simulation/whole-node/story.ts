/** The trace of a whole-node simulation. Messages, applied entries and answered commands are hashed into the fingerprint. */
import { checksum } from '../../../../src/log/format/checksum.ts';
import { Story } from '../story.ts';

export class NodeStory extends Story {
  bytes(at: number, bytes: Uint8Array): void {
    this.mix(Math.floor(at * 1000));
    this.mix(checksum(bytes));
  }
}
