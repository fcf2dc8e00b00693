/** The definition of one node setting. */
import type { z } from 'zod';

export interface Setting<Value> {
  /** One line of help text. */
  readonly comment: string;
  readonly example: string;
  /** The default value, as text to be parsed by the schema. Undefined if the setting has no default. */
  readonly fallback: string | undefined;
  readonly schema: z.ZodType<Value, string | undefined> | z.ZodType<Value, string>;
  /** The setting's names, without prefix, in the Python system that Quorate replaces. */
  readonly source?: readonly string[];
  /** If true, the value is masked in listings and error messages. */
  readonly isSecret?: boolean;
  /**
   * The API request to use in a cluster instead. The setting has no effect there, because all nodes must decide alike.
   */
  readonly inCluster?: string;
}

/** The parsed values of a table of settings. */
export type ValuesOf<Settings> = {
  readonly [Name in keyof Settings]: Settings[Name] extends Setting<infer Value> ? Value : never;
};

export interface SettingError {
  /** The name as the user wrote it. */
  readonly name: string;
  /** The error text, phrased to follow the name in a sentence. */
  readonly problem: string;
  /** An example of correct usage, or '' if there is no suggestion. */
  readonly example: string;
}

export function setting<Value>(row: Setting<Value>): Setting<Value> {
  return row;
}
