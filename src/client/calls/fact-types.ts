/** The types of facts, derived from the declarations of all projections. */
import type { DeclaredFact } from '../../projections/registry.ts';
import type { REPEATED_FIELDS } from '../../projections/state-machine/stored-outcome.ts';

type Repeated = typeof REPEATED_FIELDS;
type RepeatedIn<Type> = Type extends keyof Repeated ? Repeated[Type] : never;
type Flat<Shape> = { -readonly [Name in keyof Shape]: Shape[Name] } & {};

/** A declared fact as a node sends it. In a long entry, it omits the field that the entry's `data` has too. */
type Sent<Each extends DeclaredFact> = Each extends unknown
  ? Flat<
      Omit<Each, RepeatedIn<Each['type']>> &
        Partial<Pick<Each, RepeatedIn<Each['type']> & keyof Each>>
    >
  : never;

/** A change that an entry made. Compare `type` to get at the fields. A newer node can send further types. */
export type Fact = Sent<DeclaredFact>;

/** The name of a fact, such as `work_failed`. */
export type FactType = Fact['type'];

/** The facts with the given names. */
export type FactOfType<Name extends FactType> = Extract<Fact, { type: Name }>;

/** Each beginning of a name that ends with a word: `work_` and `work_cancel_` for `work_cancel_requested`. */
type Prefix<Name> = Name extends `${infer Word}_${infer Rest}`
  ? `${Word}_` | `${Word}_${Prefix<Rest>}`
  : never;

/** Each end of a name that begins with a word: `_cancel_requested` and `_requested`. */
type Suffix<Name> = Name extends `${string}_${infer Rest}` ? `_${Rest}` | Suffix<Rest> : never;

/** A name, or a pattern whose `*` stands for the first or last words of a name: `lock_*`, `*_failed`. */
export type FactPattern = FactType | '*' | `${Prefix<FactType>}*` | `*${Suffix<FactType>}`;

/** A fact of any type, with any fields. */
export type UntypedFact = { [field: string]: unknown; type: string };

type FieldName<Each = Fact> = Each extends unknown ? Exclude<keyof Each, 'type'> : never;

/** The intersection of the types that a field has in all facts. Inference intersects the types of parameters. */
type CommonType<Name extends FieldName> =
  Receiver<Name> extends (value: infer Value) => void ? Value : never;
type Receiver<Name, Each = Fact> = Each extends unknown
  ? Name extends keyof Each
    ? (value: Each[Name]) => void
    : never
  : never;

/**
 * A fact of a newer node. Its `type` can equal any text, so no comparison removes it from a union. Its fields are
 * therefore typed so that they widen no field of the fact that the comparison selects. They are index signatures,
 * because required fields would forbid casts, and optional fields would add `undefined`.
 */
type NewerFact = { type: string } & {
  [Name in FieldName as `${Name}${string}`]: CommonType<Name>;
};

/**
 * A fact that narrows by `type` as `Fact` does. It also allows what `UntypedFact` allows: a comparison of `type` with any
 * text, and a read of any field.
 */
export type OpenFact = (Fact | NewerFact) & { [field: string]: unknown };
