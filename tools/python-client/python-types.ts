/** Translates JSON Schema into the annotations and TypedDicts of Python 3.9. */

export interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly description?: string;
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly default?: unknown;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema | boolean;
}

export interface Usage {
  /** The name that an object gets, unless an equal one has a name already. */
  readonly name: string;
  /** Arguments accept any sequence or mapping. Responses are lists and dicts. */
  readonly isInput: boolean;
}

const KEYWORDS = new Set(
  `False None True and as assert async await break class continue def del elif else except finally for from global
  if import in is lambda nonlocal not or pass raise return try while with yield`.split(/\s+/),
);

const SCALARS: Readonly<Record<string, string>> = {
  string: 'str',
  integer: 'int',
  number: 'float',
  boolean: 'bool',
  null: 'None',
};

/** Readable names for input types, which replace the names derived from their schema paths. */
const NAMES: Readonly<Record<string, string>> = {
  AddWorkRequires: 'Requires',
  AddWorkBatchItemsItem: 'NamedWork',
  ClaimWorkFilter: 'ClaimFilter',
  ClaimFilterGpu: 'Gpu',
  ClaimFilterResources: 'Resources',
  ClaimWorkCapacity: 'Capacity',
  ReportNodeLoad: 'Load',
  ReportProgressItemsItem: 'ItemProgress',
  OutputRequestsRequestsItem: 'OutputRequest',
};

export function isIdentifier(name: string): boolean {
  return /^[A-Za-z]\w*$/.test(name) && !KEYWORDS.has(name);
}

export function pascalCase(name: string): string {
  return name.replaceAll(/(?:^|[^A-Za-z0-9]+)(.?)/g, (_, first: string) => first.toUpperCase());
}

/** Returns a docstring, whose lines after the first are indented. */
export function docstring(lines: readonly string[], indent: string): string {
  const text = lines
    .join('\n')
    .replaceAll('\\', '\\\\')
    .replaceAll(/"(?="|$)/g, '\\"');
  const end = lines.length > 1 ? `\n${indent}` : '';
  return `${indent}"""${text.replaceAll(/\n(?=.)/g, `\n${indent}`)}${end}"""`;
}

export function optional(annotation: string): string {
  return /^(?:Optional\[|Any$)/.test(annotation) ? annotation : `Optional[${annotation}]`;
}

function literal(value: unknown): string {
  if (typeof value === 'boolean') return value ? 'True' : 'False';
  return value === null ? 'None' : JSON.stringify(value);
}

export function union(annotations: readonly string[]): string {
  const others = [...new Set(annotations)].filter((one) => one !== 'None');
  if (others.length === 0) return 'None';
  const joined = others.length > 1 ? `Union[${others.join(', ')}]` : others[0]!;
  return annotations.includes('None') ? optional(joined) : joined;
}

/** An object that declares some fields and allows others. A TypedDict would hide the others. */
function isOpen({ properties = {}, additionalProperties = false }: Schema): boolean {
  return Object.keys(properties).length === 0 || additionalProperties !== false;
}

interface Field {
  readonly name: string;
  readonly annotation: string;
  readonly description: string | undefined;
  readonly isRequired: boolean;
}

/** Collects definitions so that each comes after those that it uses. */
export class PythonTypes {
  readonly #components: Readonly<Record<string, Schema>>;
  readonly #definitions = new Map<string, string>();
  readonly #begun = new Set<string>();
  /** The names of the objects in arguments, by their fields. */
  readonly #inputs = new Map<string, string>();

  constructor(components: Readonly<Record<string, Schema>>) {
    this.#components = components;
  }

  get names(): readonly string[] {
    return [...this.#definitions.keys()];
  }

  get source(): string {
    return [...this.#definitions.values()].join('\n\n\n');
  }

  resolve(schema: Schema): Schema {
    return schema.$ref === undefined ? schema : this.#components[nameOf(schema.$ref)]!;
  }

  annotate(schema: Schema, usage: Usage): string {
    if (schema.$ref !== undefined) return this.#component(nameOf(schema.$ref));
    const values = 'const' in schema ? [schema.const] : schema.enum;
    if (values !== undefined) return `Literal[${values.map(literal).join(', ')}]`;
    return this.#alternatives(schema, usage);
  }

  /** Defines a name for a long `Union` or `Literal`, with one member on each line. */
  alias(
    name: string,
    form: 'Union' | 'Literal',
    members: readonly string[],
    comment: string,
  ): void {
    const lines = members.map((member) => `    ${member},\n`).join('');
    this.#define(name, `#: ${comment}\n${name} = ${form}[\n${lines}]`);
  }

  #alternatives(schema: Schema, usage: Usage): string {
    const types = [schema.type ?? 'any'].flat();
    const members = schema.anyOf ?? schema.oneOf;
    return union(
      members === undefined
        ? types.map((type) => this.#ofType(type, schema, usage))
        : members.map((one) => this.annotate(one, variantOf(one, members, usage))),
    );
  }

  #ofType(type: string, schema: Schema, usage: Usage): string {
    if (type === 'array') return this.#array(schema, usage);
    if (type !== 'object') return SCALARS[type] ?? 'Any';
    return isOpen(schema) ? this.#mapping(schema, usage) : this.#typedDict(schema, usage);
  }

  #array({ items = {} }: Schema, { name, isInput }: Usage): string {
    const item = this.annotate(items, { name: `${name}Item`, isInput });
    return `${isInput ? 'Sequence' : 'list'}[${item}]`;
  }

  #mapping({ properties, additionalProperties }: Schema, { name, isInput }: Usage): string {
    const isUniform = properties === undefined && typeof additionalProperties === 'object';
    const value = isUniform
      ? this.annotate(additionalProperties, { name: `${name}Value`, isInput })
      : 'Any';
    return `${isInput ? 'Mapping' : 'dict'}[str, ${value}]`;
  }

  #component(name: string): string {
    // A type that contains itself is quoted.
    if (this.#begun.has(name)) return this.#definitions.has(name) ? name : `"${name}"`;
    this.#begun.add(name);
    const annotation = this.annotate(this.#components[name]!, { name, isInput: false });
    if (annotation !== name) this.#define(name, `${name} = ${annotation}`);
    return name;
  }

  #typedDict(schema: Schema, { name: position, isInput }: Usage): string {
    const name = NAMES[position] ?? position;
    const fields = Object.entries(schema.properties ?? {}).map(([field, property]) => ({
      name: field,
      annotation: this.annotate(property, { name: name + pascalCase(field), isInput }),
      description: property.description,
      isRequired: schema.required?.includes(field) === true,
    }));
    const shape = isInput ? JSON.stringify(fields) : name;
    if (!this.#inputs.has(shape)) {
      this.#inputs.set(shape, this.#freeName(name, schema));
      const own = this.#inputs.get(shape)!;
      this.#define(own, classOf(own, fields, schema.description));
    }
    return this.#inputs.get(shape)!;
  }

  /** Returns an unused name. A derived name can collide with a component, as for the field `aggregate` of `Job`. */
  #freeName(name: string, schema: Schema): string {
    const component = this.#components[name];
    const isTaken = this.#definitions.has(name) || (component ?? schema) !== schema;
    return isTaken ? this.#freeName(`${name}Fields`, schema) : name;
  }

  #define(name: string, source: string): void {
    this.#definitions.set(name, source);
  }
}

function nameOf(reference: string): string {
  return reference.slice(reference.lastIndexOf('/') + 1);
}

/** Names one of several objects by its first constant, such as `state: "held"`, or else by its number. */
function variantOf(member: Schema, members: readonly Schema[], usage: Usage): Usage {
  if (members.filter(({ properties }) => properties !== undefined).length < 2) return usage;
  const tag = Object.values(member.properties ?? {}).find((one) => typeof one.const === 'string');
  const suffix = pascalCase(
    String((tag?.const as string | undefined) ?? members.indexOf(member) + 1),
  );
  return { ...usage, name: usage.name + suffix };
}

/** Python 3.9 has no `NotRequired`, so an object with optional fields has a base class for the others. */
function classOf(name: string, fields: readonly Field[], description: string | undefined): string {
  const [odd, plain] = split(fields, (field) => !isIdentifier(field.name));
  const [required, others] = split(plain, ({ isRequired }) => isRequired);
  const bases = split(odd, ({ isRequired }) => isRequired)
    .filter((part) => part.length > 0)
    .map((part, place) => functionalBase(`_${name}Keys${place}`, part));
  const isMixed = required.length > 0 && others.length > 0;
  if (isMixed) bases.push(classBase(`_${name}Required`, required));
  const parents = bases.length > 0 ? bases.map((base) => base.name).join(', ') : 'TypedDict';
  const head = `class ${name}(${parents}${others.length > 0 ? ', total=False' : ''}):`;
  const own = bodyOf(isMixed ? others : plain, description);
  return [...bases.map(({ source }) => source), `${head}\n${own}`].join('\n\n\n');
}

function split(
  fields: readonly Field[],
  isFirst: (field: Field) => boolean,
): readonly [Field[], Field[]] {
  return [fields.filter(isFirst), fields.filter((field) => !isFirst(field))];
}

function classBase(name: string, fields: readonly Field[]) {
  return { name, source: `class ${name}(TypedDict):\n${bodyOf(fields, undefined)}` };
}

/** Declares fields whose names are keywords, such as `from`. */
function functionalBase(name: string, fields: readonly Field[]) {
  const members = fields.map((field) => `"${field.name}": ${field.annotation}`).join(', ');
  const total = fields[0]!.isRequired ? '' : ', total=False';
  return { name, source: `${name} = TypedDict("${name}", {${members}}${total})` };
}

function bodyOf(fields: readonly Field[], description: string | undefined): string {
  const lines = fields.flatMap((field) => [
    ...(field.description === undefined ? [] : [`    #: ${oneLine(field.description)}`]),
    `    ${field.name}: ${field.annotation}`,
  ]);
  const start = description === undefined ? [] : [docstring([oneLine(description)], '    ')];
  return [...start, ...lines].join('\n') || '    pass';
}

export function oneLine(text: string): string {
  return text.replaceAll(/\s+/g, ' ').trim();
}
