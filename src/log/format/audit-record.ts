/**
 * The records that an audit reads from a log. Each describes an entry with its recorded outcome, or damage, and gives
 * its location. The sources of records (the archive of a stopped node, or the response of a running node) only report
 * what they find. The audit evaluates the records.
 */

export interface AuditEntry {
  readonly kind: 'entry';
  /** The index in the frame header. The audit checks whether it is the expected index. */
  readonly index: number;
  /** The stamped frame. Its checksum has been verified. */
  readonly frame: Buffer;
  /** The recorded outcome. Undefined if none was recorded, in which case it must be recomputed from the entry. */
  readonly outcome: Uint8Array | undefined;
  /** The name of the container, such as `block 257` or `outcome page 1`. */
  readonly where: string;
  /** The byte offset of the frame within the container. */
  readonly offset: number;
}

export interface AuditDamage {
  readonly kind: 'damage';
  /**
   * `entry` if the entry is unreadable. `record` if only related data is damaged, such as its outcome page or block
   * checksum.
   */
  readonly what: 'entry' | 'record';
  /** The index of the entry that was expected at this location. */
  readonly index: number;
  readonly where: string;
  readonly offset: number;
  readonly reason: string;
}

export type AuditRecord = AuditEntry | AuditDamage;

/** An audit record before the outcome is attached to the entry. */
export type BareAuditRecord = Omit<AuditEntry, 'outcome'> | AuditDamage;
