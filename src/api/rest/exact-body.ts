/** Bodies that would be misread are refused with the cause (`misread.ts`). */
import { z } from 'zod';
import { inexactNumbers, misreadIn } from '../misread.ts';
import { invalid, type Problem } from '../wire/problem.ts';
import { type Body, type Endpoint, refusal } from './endpoint.ts';

const NO_FIELDS = z.object({});
/** Replies that check their bodies already. */
const CHECKING = new WeakSet<Endpoint['reply']>();

/** The same endpoint, but it refuses bodies that it would misread. */
export function exact(endpoint: Endpoint): Endpoint {
  const { method, body: schema = NO_FIELDS, reply } = endpoint;
  if (method === 'GET' || CHECKING.has(reply)) return endpoint;
  const checking: Endpoint['reply'] = (serving, incoming) => {
    const found = misread(schema, incoming.body, incoming.params);
    return found === undefined ? reply(serving, incoming) : refusal(found);
  };
  CHECKING.add(checking);
  return { ...endpoint, reply: checking };
}

/** Refuses a request without a body: one that got lost would do something else than was meant. */
export function needingBody(endpoint: Endpoint): Endpoint {
  return {
    ...endpoint,
    reply: (serving, incoming) =>
      incoming.body === undefined
        ? refusal(
            invalid([
              {
                pointer: '',
                code: 'missing',
                detail: 'the body is empty; send a JSON object, at least {}',
              },
            ]),
          )
        : endpoint.reply(serving, incoming),
  };
}

function misread(schema: z.ZodType, body: Body | undefined, params: unknown): Problem | undefined {
  // What is no JSON is refused by the endpoint.
  if (body?.json.kind !== 'json') return undefined;
  const inPath = params as Readonly<Record<string, unknown>>;
  const inexact = inexactNumbers(() => body.bytes.toString());
  const faults = misreadIn(schema, body.json.value, { inPath, inexact });
  return faults.length === 0 ? undefined : invalid(faults);
}
