/** The schema of an endpoint's answer. */
import type { z } from 'zod';
import { BatchWritten, Commands } from '../responses/log.ts';
import { Written } from '../responses/parts.ts';
import type { Endpoint } from '../endpoint/endpoint.ts';
import { WRITE_HEADERS } from '../endpoint/fields.ts';

/** Answers of endpoints whose tables do not say them. */
const ANSWERS: Readonly<Record<string, z.ZodType>> = {
  'GET /v1/commands': Commands,
  'POST /v1/commands/batch': BatchWritten,
};

/** @returns undefined where the answer is not JSON */
export function responseOf(endpoint: Endpoint): z.ZodType | undefined {
  const { method, path, response } = endpoint;
  return response ?? ANSWERS[`${method} ${path}`] ?? answerOfWrite(endpoint);
}

/** Every single command is answered with its outcome. */
function answerOfWrite({ headers }: Endpoint): z.ZodType | undefined {
  return headers === WRITE_HEADERS ? Written : undefined;
}
