/** A certificate authority, and one certificate that both etcd on 127.0.0.1 and its clients use. */
import { join } from 'node:path';
import { temporaryFolder } from '../folder.ts';
import { tool } from '../processes/tool.ts';

export interface Certificates {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

const REQUEST = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2'.split(' ');

/** @param commonName etcd takes it as the user of a client that does not log in */
export async function issueCertificates(commonName: string): Promise<Certificates> {
  const folder = await temporaryFolder();
  const [ca, caKey] = [join(folder, 'ca.crt'), join(folder, 'ca.key')];
  const [cert, key] = [join(folder, 'own.crt'), join(folder, 'own.key')];
  const signed = ['-CA', ca, '-CAkey', caKey, '-addext', 'subjectAltName=IP:127.0.0.1'];
  await tool('openssl', ...REQUEST, '-subj', `/CN=${commonName} CA`, '-keyout', caKey, '-out', ca);
  const own = ['-subj', `/CN=${commonName}`, '-keyout', key, '-out', cert];
  await tool('openssl', ...REQUEST, ...signed, ...own);
  return { ca, cert, key };
}
