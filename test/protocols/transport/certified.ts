/** What proves the nodes of these tests by TLS: certificates `a` and `b` of one authority, and others that are not as they should be. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TlsIdentity } from '../../../src/protocols/transport/certificates.ts';
import type { Wishes } from '../../support/protocols/node.ts';

export const CERTIFICATES = join(import.meta.dirname, 'certificates');

function textOf(file: string): string {
  return readFileSync(join(CERTIFICATES, file), 'utf8');
}

/** @param authorities whose certificates it accepts */
export function identityOf(name: string, ...authorities: readonly string[]): TlsIdentity {
  const ca = authorities.map((authority) => textOf(`${authority}.crt`)).join('');
  return { key: textOf(`${name}.key`), cert: textOf(`${name}.crt`), ca };
}

/** A node without a secret that shows this certificate. */
export function certified(name: string, ...authorities: readonly string[]): Wishes {
  const identity = identityOf(name, ...(authorities.length === 0 ? ['ca'] : authorities));
  return { secret: undefined, tls: { read: async () => identity, renewed: () => undefined } };
}
