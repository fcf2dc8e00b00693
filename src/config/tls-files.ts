/**
 * What proves a node by TLS, to other nodes and to clients, read from the files that the settings name. What is wrong
 * with them is told at the start, by the name of the setting: later it would only show as connections that fail.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { checkServerIdentity, createSecureContext } from 'node:tls';
import type { TlsFiles } from './cluster.ts';
import { textOf } from './text-file.ts';

/** As the transport takes it, PEM. */
export interface TlsTexts {
  readonly key: string;
  readonly cert: string;
  readonly ca: string;
}

/** Paths of the PEM files that prove a node to clients. */
export interface HttpTlsFiles {
  readonly key: string;
  readonly cert: string;
}

/** A file that a setting names is not there, or not what it should be. */
export class FileFault extends Error {}
/** The same, by the name under which the command line knows it. */
export const TlsFault = FileFault;

/** @throws FileFault that names the setting */
export async function readTls({ key, cert, ca }: TlsFiles, nodeId: string): Promise<TlsTexts> {
  const texts = {
    key: await textIn('CLUSTER_TLS_KEY', key),
    cert: await textIn('CLUSTER_TLS_CERT', cert),
    ca: await textIn('CLUSTER_TLS_CA', ca),
  };
  certificateIn('CLUSTER_TLS_CA', ca, texts.ca);
  const own = certificateIn('CLUSTER_TLS_CERT', cert, texts.cert);
  keyOf(own, { setting: 'CLUSTER_TLS_KEY', file: key, text: texts.key });
  understood('CLUSTER_TLS_KEY', key, () => createSecureContext(texts));
  const misnamed = checkServerIdentity(nodeId, own.toLegacyObject());
  if (misnamed === undefined) return texts;
  throw new FileFault(
    `CLUSTER_TLS_CERT ${cert} does not name node ${nodeId}: ${misnamed.message}; issue a certificate with the node id as a DNS name`,
  );
}

export interface HttpTls {
  readonly key: string;
  readonly cert: string;
  /** The host names that the certificate is for. */
  readonly names: readonly string[];
}

/** @throws FileFault that names the setting */
export async function readHttpTls({ key, cert }: HttpTlsFiles): Promise<HttpTls> {
  const texts = {
    key: await textIn('HTTP_TLS_KEY', key),
    cert: await textIn('HTTP_TLS_CERT', cert),
  };
  const own = certificateIn('HTTP_TLS_CERT', cert, texts.cert);
  keyOf(own, { setting: 'HTTP_TLS_KEY', file: key, text: texts.key });
  understood('HTTP_TLS_CERT', cert, () => createSecureContext(texts));
  return { ...texts, names: namesIn(own) };
}

/** `DNS:quorate.example, IP Address:10.0.0.1`: only the first kind is of names. */
function namesIn({ subjectAltName = '' }: X509Certificate): readonly string[] {
  return [...subjectAltName.matchAll(/DNS:([^,\s]+)/g)].map(([, name]) => String(name));
}

async function textIn(setting: string, file: string): Promise<string> {
  try {
    return textOf(await readFile(file));
  } catch (error) {
    throw new FileFault(
      `${setting} ${file} cannot be read: ${(error as Error).message}; check the path and its permissions`,
    );
  }
}

const CERTIFICATE = /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----/;
const KEY = /-----BEGIN (?:[A-Z]+ )*PRIVATE KEY-----/;
const LOCKED = /-----BEGIN ENCRYPTED PRIVATE KEY-----|Proc-Type: 4,ENCRYPTED/;
/** DER begins with a sequence that is longer than 127 bytes. Read as UTF-8, its second byte is none. */
const DER = /^0\uFFFD/;

function certificateIn(setting: string, file: string, text: string): X509Certificate {
  if (!CERTIFICATE.test(text)) throw unlike('certificate', setting, file, text);
  return understood(setting, file, () => new X509Certificate(text));
}

interface KeyFile {
  readonly setting: string;
  readonly file: string;
  readonly text: string;
}

/** Checks that a key is one, can be used, and belongs to the certificate. */
function keyOf(certificate: X509Certificate, { setting, file, text }: KeyFile): void {
  if (!KEY.test(text)) throw unlike('private key', setting, file, text);
  if (LOCKED.test(text))
    throw unusable(
      setting,
      file,
      `it has a passphrase, which a node cannot enter at its start; write it without one: openssl pkey -in ${file} -out KEY.pem`,
    );
  const key: KeyObject = understood(setting, file, () => createPrivateKey(text));
  if (!certificate.checkPrivateKey(key))
    throw unusable(
      setting,
      file,
      'it does not match the certificate; use the key that the certificate was made with',
    );
}

const TOOLS = { certificate: 'x509', 'private key': 'pkey' } as const;

/** The file holds no PEM of the kind that is wanted. */
function unlike(
  wanted: keyof typeof TOOLS,
  setting: string,
  file: string,
  text: string,
): FileFault {
  const convert = `openssl ${TOOLS[wanted]} -inform DER -in ${file} -out FILE.pem`;
  if (DER.test(text)) return unusable(setting, file, `it is DER, not PEM; convert it: ${convert}`);
  const found = [CERTIFICATE, KEY].some((form) => form.test(text))
    ? `it holds ${wanted === 'certificate' ? 'a private key' : 'a certificate'}; were the two files swapped?`
    : 'it is no PEM file';
  return unusable(setting, file, `a ${wanted} is needed, and ${found}`);
}

function unusable(setting: string, file: string, why: string): FileFault {
  return new FileFault(`${setting} ${file} is not usable: ${why}`);
}

function understood<Read>(setting: string, file: string, read: () => Read): Read {
  try {
    return read();
  } catch (error) {
    throw unusable(setting, file, (error as Error).message);
  }
}
