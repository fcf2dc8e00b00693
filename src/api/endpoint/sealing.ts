/**
 * Takes the secrets out of a command before it is proposed. `prepare` calls it, so it holds for every way in.
 *
 * ```
 *  put_webhook {url, secret, former_secret}  ─▶  put_webhook {url: its origin, secret: all three, encrypted}
 * ```
 *
 * No fault quotes what the caller sent.
 */
import { urlToHttpOptions } from 'node:url';
import { type NewWebhook, PUT_WEBHOOK } from '../../projections/webhooks/webhooks.ts';
import type { Group } from '../../protocols/group/group.ts';
import { type AllowList, refusalOfUrl } from '../../protocols/webhooks/allow-list.ts';
import type { Keyring } from '../../protocols/webhooks/keyring.ts';
import { isSigningSecret } from '../../protocols/webhooks/message.ts';
import type { Locate } from '../validation/field-errors.ts';
import type { Prepared } from './proposal.ts';
import { invalid, problem } from '../wire/problem.ts';

export interface Sealing {
  readonly keyring: Keyring;
  readonly allow: AllowList;
}

/** A group that is not here refuses commands with secrets. */
const SEALINGS = new WeakMap<Group, Sealing>();

export function sealFor(group: Group, sealing: Sealing): void {
  SEALINGS.set(group, sealing);
}

const NO_KEY = problem(
  'conflict',
  'webhooks need the setting WEBHOOK_KEY, the same on all nodes; make one with `openssl rand -hex 32`',
);
const NO_SECRET =
  'must be whsec_ and 24 to 64 bytes in base64; make one with `echo whsec_$(openssl rand -base64 32)`';

/** The command as it may be logged. */
export function sealed(group: Group, type: string, prepared: Prepared, locate: Locate): Prepared {
  if (type !== PUT_WEBHOOK || prepared.kind === 'problem') return prepared;
  const sealing = SEALINGS.get(group);
  return sealing === undefined
    ? { kind: 'problem', problem: NO_KEY }
    : sealedWebhook(sealing, prepared, locate);
}

function sealedWebhook(
  { keyring, allow }: Sealing,
  prepared: Extract<Prepared, { readonly kind: 'prepared' }>,
  locate: Locate,
): Prepared {
  const { id, url, events, format, secret, former_secret = '' } = prepared.data as NewWebhook;
  const faults = Object.entries({
    url: faultOfUrl(allow, url),
    secret: faultOfSecret(secret, { isOptional: format === 'slack' }),
    former_secret: faultOfSecret(former_secret, { isOptional: true }),
  }).flatMap(([name, detail]) =>
    detail === undefined ? [] : [{ pointer: locate([name]), code: 'invalid-value', detail }],
  );
  if (faults.length > 0) return { kind: 'problem', problem: invalid(faults) };
  const secrets = [secret, former_secret].filter((text) => text !== '');
  const data = {
    id,
    url: new URL(url).origin,
    events,
    format,
    secret: keyring.seal(id, { url, secrets }),
  };
  return { ...prepared, data };
}

function faultOfUrl(allow: AllowList, text: string): string | undefined {
  return isHttpUrl(text)
    ? refusalOfUrl(allow, new URL(text))
    : 'must be a URL that begins with https:// or http://';
}

function isHttpUrl(text: string): boolean {
  try {
    // As a request reads it: that also decodes the user and the password.
    return /^https?:$/.test(String(urlToHttpOptions(new URL(text)).protocol));
  } catch {
    return false;
  }
}

function faultOfSecret(
  secret: string,
  { isOptional }: { readonly isOptional: boolean },
): string | undefined {
  return isSigningSecret(secret) || (isOptional && secret === '') ? undefined : NO_SECRET;
}
