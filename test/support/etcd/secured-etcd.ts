/** An etcd that requires client certificates, with a user who may write only `/quorate/`. Tokens last one second. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryFolder } from '../folder.ts';
import { issueCertificates } from './certificates.ts';
import type { Settings } from './connect.ts';
import { RealEtcd } from './real-etcd.ts';

export async function startSecured(): Promise<{ etcd: RealEtcd; tls: Settings; login: Settings }> {
  const tls = await issueCertificates('root');
  const flags = ['--client-cert-auth', '--auth-token-ttl=1', '--bcrypt-cost=4'];
  const etcd = await RealEtcd.start({ tls, flags });
  const steps = [
    'user add root:root-password',
    'user add quorate:open-sesame',
    'role add quorate',
    'role grant-permission quorate --prefix readwrite /quorate/',
    'role grant-permission quorate --prefix read /read-only/',
    'user grant-role quorate quorate',
    'auth enable',
  ];
  for (const step of steps) await etcd.ctl(...step.split(' '));
  const passwordFile = join(await temporaryFolder(), 'password');
  await writeFile(passwordFile, 'open-sesame\r\n');
  const files = { ETCD_TLS_CA: tls.ca, ETCD_TLS_CERT: tls.cert, ETCD_TLS_KEY: tls.key };
  const login = { ETCD_USER: 'quorate', ETCD_PASSWORD_FILE: passwordFile };
  return { etcd, tls: { ETCD_ENDPOINTS: etcd.endpoints, ...files }, login };
}
