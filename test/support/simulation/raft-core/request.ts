/** A request to a core. Each request is settled once, or is lost when its process dies. */
import type { HostState } from './host-state.ts';

export type RequestKind = 'write' | 'read' | 'change' | 'transfer';

export interface CoreRequest {
  readonly id: number;
  readonly kind: RequestKind;
  readonly host: HostState;
  /** The value of `host.life` when the request was made. */
  readonly life: number;
  readonly at: number;
  /** The number in the frame of a write. */
  readonly number: number;
  /** The kind of the result, `lost` if the process died first, or undefined while pending. */
  outcome: string | undefined;
}
