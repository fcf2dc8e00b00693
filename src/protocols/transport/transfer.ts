/**
 * The transfer protocol. A transfer streams a large payload over a dedicated connection, so that it does not delay
 * other traffic. It ends with the receiver's response, called the verdict.
 *
 * ```
 *  sender    ── header ── chunk ── chunk ─ … ─ end ──▶            receiver
 *            ◀───────────────────────────── verdict | failed ──   if sent before `end`, the sender stops early
 *
 *   3 header   4 chunk   5 end   6 verdict   7 failed (reason as text)   8 abandoned (reason as text)
 * ```
 *
 * Both sides apply backpressure. The sender reads the next chunk from its source when the socket has room, and the
 * receiver resumes reading when its consumer has caught up. If a transfer is interrupted, the consumer's iterator
 * throws, so partial data is never mistaken for a complete transfer.
 */
import { USER_KIND } from './channel.ts';

export const TRANSFER_KIND = {
  header: USER_KIND,
  chunk: USER_KIND + 1,
  end: USER_KIND + 2,
  verdict: USER_KIND + 3,
  failed: USER_KIND + 4,
  abandoned: USER_KIND + 5,
} as const;

/** The maximum size of a chunk as seen by the receiver. The sender splits larger chunks. */
export const PIECE_BYTES_MAX = 256 * 1024;
/** The maximum number of concurrent transfers in each direction. Additional ones are rejected and may be retried. */
export const TRANSFERS_MAX = 8;
