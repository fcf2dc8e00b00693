/** Settings of the mode `etcd`, in which an etcd cluster orders the entries. `docs/etcd.md` describes it. */
import type { Milliseconds } from '../base/time.ts';
import { formatEndpoint } from '../protocols/transport/address.ts';
import { type Setting, setting, type SettingError } from './setting.ts';
import { bytes, duration, list, parseHost, path, reader } from './values.ts';

const CLIENT_PORT = 2379;
const ENDPOINTS_MAX = 32;

export interface Endpoint {
  /** `host:port`, with an IPv6 address in brackets. */
  readonly address: string;
  /** `http`, `https`, or '' if the endpoint was written without a scheme. */
  readonly scheme: string;
}

const ENDPOINT = /^(?:(https?):\/\/)?(\[[^\]]+\]|[^:/]+)(?::(\d{1,5}))?\/?$/i;

function parseEndpoint(text: string): Endpoint | undefined {
  const [, scheme = '', host, port] = text.split(ENDPOINT);
  const address = addressOf(parseHost(host ?? ''), port);
  return address === undefined ? undefined : { address, scheme: scheme.toLowerCase() };
}

function addressOf(host: string | undefined, digits: string | undefined): string | undefined {
  const port = Number(digits ?? CLIENT_PORT);
  return host !== undefined && isPort(port) ? formatEndpoint(host, port) : undefined;
}

function isPort(port: number): boolean {
  return port >= 1 && port <= 65_535;
}

const endpoints = list(
  `up to ${ENDPOINTS_MAX} addresses like 10.0.0.1:2379 or https://etcd-1.example:2379, between commas`,
  parseEndpoint,
  { most: ENDPOINTS_MAX },
);

/** The final slash keeps the keys of `/quorate` apart from those of `/quorate-2`. */
const prefix = reader(
  'a prefix like /quorate/, of 1 to 200 ASCII characters without spaces',
  (text) => (/^[!-~]{1,200}$/.test(text) ? text.replace(/\/?$/, '/') : undefined),
);

const user = reader('the name of an etcd user', (text) =>
  /^\P{Cc}{1,256}$/u.test(text) ? text : undefined,
);

export const ETCD_SETTINGS = {
  ETCD_ENDPOINTS: setting({
    comment: 'In the mode etcd, the client addresses of all members of etcd',
    example: 'https://10.0.0.1:2379,https://10.0.0.2:2379',
    fallback: undefined,
    schema: endpoints.optional(),
  }),
  ETCD_PREFIX: setting({
    comment: 'Start of all keys of this cluster in etcd; each cluster needs its own',
    example: '/quorate/fleet-a/',
    fallback: '/quorate/',
    schema: prefix,
  }),
  ETCD_LEASE: setting({
    comment: 'Time after which etcd counts a silent node as dead, rounded up to whole seconds',
    example: '5s',
    fallback: '3s',
    schema: duration(2_000, 600),
  }),
  ETCD_QUOTA: setting({
    comment: 'The --quota-backend-bytes of etcd; new work is refused once 70 % of it is in use',
    example: '8GiB',
    fallback: '2GiB',
    schema: bytes(1024 * 1024),
  }),
  ETCD_TLS_CA: setting({
    comment:
      'Authority that signs the certificates of etcd, a PEM file; default: the authorities that Node.js trusts',
    example: '/etc/quorate/etcd-ca.crt',
    fallback: undefined,
    schema: path.optional(),
  }),
  ETCD_TLS_CERT: setting({
    comment: 'Client certificate for etcd, a PEM file',
    example: '/etc/quorate/etcd-client.crt',
    fallback: undefined,
    schema: path.optional(),
  }),
  ETCD_TLS_KEY: setting({
    comment: 'Private key of that certificate, a PEM file',
    example: '/etc/quorate/etcd-client.key',
    fallback: undefined,
    schema: path.optional(),
  }),
  ETCD_USER: setting({
    comment: 'User of etcd, with the right to read and write ETCD_PREFIX',
    example: 'quorate',
    fallback: undefined,
    schema: user.optional(),
  }),
  ETCD_PASSWORD_FILE: setting({
    comment: 'File that holds the password of that user; it is read again at each login',
    example: '/etc/quorate/etcd-password',
    fallback: undefined,
    schema: path.optional(),
  }),
};

type Name = keyof typeof ETCD_SETTINGS;

type EtcdValues = {
  readonly [Each in Name]: (typeof ETCD_SETTINGS)[Each] extends Setting<infer Value>
    ? Value
    : never;
} & { readonly CONSENSUS_MODE: string | undefined };

export interface EtcdConfig {
  /** The members, each as `host:port`. */
  readonly endpoints: readonly string[];
  /** Ends with a slash. */
  readonly prefix: string;
  /** A whole number of seconds. */
  readonly leaseMs: Milliseconds;
  readonly quotaBytes: number;
  /** Undefined if the connections are not encrypted. */
  readonly tls: EtcdTlsFiles | undefined;
  readonly login: EtcdLogin | undefined;
}

/** Paths of PEM files. `cert` and `key` are both set or both undefined. */
export interface EtcdTlsFiles {
  readonly ca: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
}

export interface EtcdLogin {
  readonly user: string;
  readonly passwordFile: string;
}

/** Returns the etcd configuration, or undefined in any other mode. */
export function etcdOf(values: EtcdValues): EtcdConfig | undefined {
  const { ETCD_ENDPOINTS: listed = [] } = values;
  if (values.CONSENSUS_MODE !== 'etcd') return undefined;
  return Object.freeze({
    endpoints: [...new Set(listed.map(({ address }) => address))],
    prefix: values.ETCD_PREFIX,
    leaseMs: Math.ceil(values.ETCD_LEASE / 1000) * 1000,
    quotaBytes: values.ETCD_QUOTA,
    tls: tlsOf(values),
    login: loginOf(values),
  });
}

function tlsOf(values: EtcdValues): EtcdTlsFiles | undefined {
  const files = { ca: values.ETCD_TLS_CA, cert: values.ETCD_TLS_CERT, key: values.ETCD_TLS_KEY };
  const isOn = Object.values(files).some(Boolean) || usesScheme(values, 'https');
  return isOn ? files : undefined;
}

function usesScheme({ ETCD_ENDPOINTS = [] }: EtcdValues, wanted: string): boolean {
  return ETCD_ENDPOINTS.some(({ scheme }) => scheme === wanted);
}

function loginOf(values: EtcdValues): EtcdLogin | undefined {
  const { ETCD_USER: name, ETCD_PASSWORD_FILE: passwordFile } = values;
  return name === undefined || passwordFile === undefined
    ? undefined
    : { user: name, passwordFile };
}

/** Returns an error for each inconsistent combination of etcd settings. */
export function checkEtcdSettings(values: EtcdValues): readonly SettingError[] {
  if (values.CONSENSUS_MODE !== 'etcd') return checkModeChosen(values);
  return [
    ...checkSet(values, 'ETCD_ENDPOINTS', 'the mode etcd needs the addresses of etcd'),
    ...checkPair(values, 'ETCD_TLS_CERT', 'ETCD_TLS_KEY'),
    ...checkPair(values, 'ETCD_USER', 'ETCD_PASSWORD_FILE'),
    ...checkSchemes(values),
  ];
}

/** Without this check, a forgotten mode would found a Raft cluster. */
function checkModeChosen({ CONSENSUS_MODE, ETCD_ENDPOINTS }: EtcdValues): readonly SettingError[] {
  if (CONSENSUS_MODE !== undefined || ETCD_ENDPOINTS === undefined) return [];
  const problem = 'is not set, so ETCD_ENDPOINTS would have no effect';
  return [{ name: 'CONSENSUS_MODE', problem, example: 'QUORATE_CONSENSUS_MODE=etcd' }];
}

function checkSet(values: EtcdValues, name: Name, why: string): readonly SettingError[] {
  if (values[name] !== undefined) return [];
  const example = `QUORATE_${name}=${ETCD_SETTINGS[name].example}`;
  return [{ name, problem: `is not set, but ${why}`, example }];
}

function checkPair(values: EtcdValues, one: Name, other: Name): readonly SettingError[] {
  if (values[one] !== undefined) return checkSet(values, other, `${one} needs it`);
  return values[other] === undefined ? [] : checkSet(values, one, `${other} needs it`);
}

function checkSchemes(values: EtcdValues): readonly SettingError[] {
  if (tlsOf(values) === undefined || !usesScheme(values, 'http')) return [];
  const problem =
    'has an address with http://, but another address or an ETCD_TLS_ setting asks for TLS; write https:// for all';
  const example = `QUORATE_ETCD_ENDPOINTS=${ETCD_SETTINGS.ETCD_ENDPOINTS.example}`;
  return [{ name: 'ETCD_ENDPOINTS', problem, example }];
}
