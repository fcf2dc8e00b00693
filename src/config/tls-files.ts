/**
 * Reads and validates the TLS files for cluster and client connections. Errors are reported at startup with the name of
 * the setting, because later they would appear only as failed connections.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { checkServerIdentity, createSecureContext } from 'node:tls';
import type { TlsFiles } from './cluster.ts';
import type { EtcdTlsFiles } from './etcd.ts';
import { textOf } from './text-file.ts';

/** The PEM contents of the cluster TLS files, as passed to the transport. */
export interface TlsTexts {
  readonly key: string;
  readonly cert: string;
  readonly ca: string;
}

/** Paths of the PEM files for HTTPS. */
export interface HttpTlsFiles {
  readonly key: string;
  readonly cert: string;
}

/** Thrown when a file named by a setting is unreadable or invalid. */
export class SettingFileError extends Error {}
/** An alias of `SettingFileError`. */
export const TlsFileError = SettingFileError;

/**
 * Reads the cluster TLS files and checks that the certificate names `nodeId`.
 *
 * @throws SettingFileError with the name of the invalid setting.
 */
export async function readTls({ key, cert, ca }: TlsFiles, nodeId: string): Promise<TlsTexts> {
  const texts = {
    key: await textIn('CLUSTER_TLS_KEY', key),
    cert: await textIn('CLUSTER_TLS_CERT', cert),
    ca: await textIn('CLUSTER_TLS_CA', ca),
  };
  certificateIn('CLUSTER_TLS_CA', ca, texts.ca);
  const own = certificateIn('CLUSTER_TLS_CERT', cert, texts.cert);
  checkKey(own, { setting: 'CLUSTER_TLS_KEY', file: key, text: texts.key });
  parseOrThrow('CLUSTER_TLS_KEY', key, () => createSecureContext(texts));
  const misnamed = checkServerIdentity(nodeId, own.toLegacyObject());
  if (misnamed === undefined) return texts;
  throw new SettingFileError(
    `CLUSTER_TLS_CERT ${cert} does not name node ${nodeId}: ${misnamed.message}; issue a certificate with the node id as a DNS name`,
  );
}

export interface HttpTls {
  readonly key: string;
  readonly cert: string;
  /** The DNS names in the certificate. */
  readonly names: readonly string[];
}

/**
 * Reads and validates the HTTPS key and certificate.
 *
 * @throws SettingFileError with the name of the invalid setting.
 */
export async function readHttpTls({ key, cert }: HttpTlsFiles): Promise<HttpTls> {
  const texts = {
    key: await textIn('HTTP_TLS_KEY', key),
    cert: await textIn('HTTP_TLS_CERT', cert),
  };
  const own = certificateIn('HTTP_TLS_CERT', cert, texts.cert);
  checkKey(own, { setting: 'HTTP_TLS_KEY', file: key, text: texts.key });
  parseOrThrow('HTTP_TLS_CERT', cert, () => createSecureContext(texts));
  return { ...texts, names: namesIn(own) };
}

/** The PEM contents for connections to etcd. Without `ca`, the authorities of Node.js are trusted. */
export type EtcdTls = Partial<TlsTexts>;

/**
 * Reads and validates the TLS files for etcd.
 *
 * @throws SettingFileError with the name of the invalid setting.
 */
export async function readEtcdTls(files: EtcdTlsFiles): Promise<EtcdTls> {
  return { ...(await readEtcdAuthority(files)), ...(await readEtcdIdentity(files)) };
}

async function readEtcdAuthority({ ca }: EtcdTlsFiles): Promise<EtcdTls> {
  if (ca === undefined) return {};
  const text = await textIn('ETCD_TLS_CA', ca);
  certificateIn('ETCD_TLS_CA', ca, text);
  return { ca: text };
}

async function readEtcdIdentity({ key, cert }: EtcdTlsFiles): Promise<EtcdTls> {
  if (key === undefined || cert === undefined) return {};
  const texts = {
    key: await textIn('ETCD_TLS_KEY', key),
    cert: await textIn('ETCD_TLS_CERT', cert),
  };
  const own = certificateIn('ETCD_TLS_CERT', cert, texts.cert);
  checkKey(own, { setting: 'ETCD_TLS_KEY', file: key, text: texts.key });
  parseOrThrow('ETCD_TLS_CERT', cert, () => createSecureContext(texts));
  return texts;
}

/**
 * Reads the password for etcd. Line ends at the end of the file are not part of it, but spaces are.
 *
 * @throws SettingFileError if the file is unreadable or empty.
 */
export async function readEtcdPassword(file: string): Promise<string> {
  const password = (await textIn('ETCD_PASSWORD_FILE', file)).replace(/[\r\n]+$/, '');
  if (password !== '') return password;
  throw unusableFileError('ETCD_PASSWORD_FILE', file, 'it is empty; write the password into it');
}

/** Extracts the DNS names from a subjectAltName such as `DNS:quorate.example, IP Address:10.0.0.1`. */
function namesIn({ subjectAltName = '' }: X509Certificate): readonly string[] {
  return [...subjectAltName.matchAll(/DNS:([^,\s]+)/g)].map(([, name]) => String(name));
}

async function textIn(setting: string, file: string): Promise<string> {
  try {
    return textOf(await readFile(file));
  } catch (error) {
    throw new SettingFileError(
      `${setting} ${file} cannot be read: ${(error as Error).message}; check the path and its permissions`,
    );
  }
}

const CERTIFICATE = /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----/;
const KEY = /-----BEGIN (?:[A-Z]+ )*PRIVATE KEY-----/;
const LOCKED = /-----BEGIN ENCRYPTED PRIVATE KEY-----|Proc-Type: 4,ENCRYPTED/;
/**
 * Detects DER that was decoded as UTF-8. DER starts with the SEQUENCE tag 0x30 and a long-form length byte, which is
 * invalid UTF-8.
 */
const DER = /^0\uFFFD/;

function certificateIn(setting: string, file: string, text: string): X509Certificate {
  if (!CERTIFICATE.test(text)) throw wrongFormatError('certificate', setting, file, text);
  return parseOrThrow(setting, file, () => new X509Certificate(text));
}

interface KeyFile {
  readonly setting: string;
  readonly file: string;
  readonly text: string;
}

/** Checks that the file holds an unencrypted private key that matches the certificate. */
function checkKey(certificate: X509Certificate, { setting, file, text }: KeyFile): void {
  if (!KEY.test(text)) throw wrongFormatError('private key', setting, file, text);
  if (LOCKED.test(text))
    throw unusableFileError(
      setting,
      file,
      `it has a passphrase, which a node cannot enter at its start; write it without one: openssl pkey -in ${file} -out KEY.pem`,
    );
  const key: KeyObject = parseOrThrow(setting, file, () => createPrivateKey(text));
  if (!certificate.checkPrivateKey(key))
    throw unusableFileError(
      setting,
      file,
      'it does not match the certificate; use the key that the certificate was made with',
    );
}

const TOOLS = { certificate: 'x509', 'private key': 'pkey' } as const;

/** Returns the error for a file that lacks the expected kind of PEM block. */
function wrongFormatError(
  wanted: keyof typeof TOOLS,
  setting: string,
  file: string,
  text: string,
): SettingFileError {
  const convert = `openssl ${TOOLS[wanted]} -inform DER -in ${file} -out FILE.pem`;
  if (DER.test(text))
    return unusableFileError(setting, file, `it is DER, not PEM; convert it: ${convert}`);
  const found = [CERTIFICATE, KEY].some((form) => form.test(text))
    ? `it holds ${wanted === 'certificate' ? 'a private key' : 'a certificate'}; were the two files swapped?`
    : 'it is no PEM file';
  return unusableFileError(setting, file, `a ${wanted} is needed, and ${found}`);
}

function unusableFileError(setting: string, file: string, why: string): SettingFileError {
  return new SettingFileError(`${setting} ${file} is not usable: ${why}`);
}

function parseOrThrow<Read>(setting: string, file: string, read: () => Read): Read {
  try {
    return read();
  } catch (error) {
    throw unusableFileError(setting, file, (error as Error).message);
  }
}
