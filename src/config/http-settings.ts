/** Settings for the listen address and access control of the HTTP interface. */
import { setting } from './setting.ts';
import { anonymousRole, count, host, hosts, off, origins, path } from './values.ts';

export const HTTP_SETTINGS = {
  HOST: setting({
    comment:
      'Address to listen on; beyond loopback only with AUTH_TOKENS_FILE, and with TLS or HTTP_TLS=off',
    example: '127.0.0.1',
    fallback: '127.0.0.1',
    schema: host,
  }),
  P2P_PORT: setting({
    comment: 'Port of the HTTP interface; 0 lets the system choose',
    example: '8770',
    fallback: '8770',
    schema: count(0, 65_535),
    source: ['P2P_PORT'],
  }),
  AUTH_TOKENS_FILE: setting({
    comment:
      'JSON file with the tokens of clients, each with actor and role; without it, no token is needed',
    example: '/etc/quorate/tokens.json',
    fallback: undefined,
    schema: path.optional(),
  }),
  HTTP_TLS_CERT: setting({
    comment: 'Certificate of this node for clients, a PEM file; with HTTP_TLS_KEY: HTTPS only',
    example: '/etc/quorate/http.crt',
    fallback: undefined,
    schema: path.optional(),
  }),
  HTTP_TLS_KEY: setting({
    comment: 'Private key of that certificate, a PEM file without a passphrase',
    example: '/etc/quorate/http.key',
    fallback: undefined,
    schema: path.optional(),
  }),
  HTTP_TLS: setting({
    comment:
      'off: no HTTPS, even with a certificate; for nodes behind a proxy or an overlay network that encrypts',
    example: 'off',
    fallback: undefined,
    schema: off.optional(),
  }),
  HTTP_ANONYMOUS: setting({
    comment: 'Role of clients without a token when AUTH_TOKENS_FILE is set; default: none',
    example: 'reader',
    fallback: undefined,
    schema: anonymousRole.optional(),
  }),
  HTTP_NAMES: setting({
    comment:
      'Host names, besides its addresses, at which browsers and clients without a token reach this node',
    example: 'quorate.example,node-1.example',
    fallback: undefined,
    schema: hosts.optional(),
  }),
  HTTP_ORIGINS: setting({
    comment:
      'Origins of your own web pages, which may then use the API and the stream with a token; default: none',
    example: 'https://board.example,http://localhost:3000',
    fallback: undefined,
    schema: origins.optional(),
  }),
};
