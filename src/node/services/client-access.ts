/** Sets up HTTP authentication and TLS from the settings. The tokens file is reloaded when it changes. */
import { hkdfSync, randomBytes } from 'node:crypto';
import type { Logger } from 'pino';
import { type Access, LOCAL_ACCESS, TokenAccess } from '../../api/access/access.ts';
import { type Credential, parseTokens } from '../../api/access/tokens.ts';
import { createHostCheck } from '../../api/access/host.ts';
import type { Config } from '../../config/config.ts';
import { SettingFileError } from '../../config/tls-files.ts';
import { WatchedFile } from '../../config/watched-file.ts';
import { HttpCertificate } from './http-certificate.ts';
import { realClock } from '../../base/real-clock.ts';

const KEY_BYTES = 32;
const NONCE_BYTES = 12;

export interface ClientAccess {
  readonly access: Access;
  /** The server certificate, or undefined if HTTP is not encrypted. */
  readonly certificate: HttpCertificate | undefined;
  stop(): void;
}

/** @throws SettingFileError if the tokens file or the certificate is unusable. */
export async function openClientAccess(config: Config, logger: Logger): Promise<ClientAccess> {
  const { tokensFile, tls: files, names } = config.http;
  const certificate = files && (await HttpCertificate.open(files, logger));
  const unwatch = (): void => certificate?.stop();
  if (tokensFile === undefined) return { access: LOCAL_ACCESS, certificate, stop: unwatch };
  const all = [...names, ...namesOf(certificate)];
  const tokens = openTokens({ config, logger, path: tokensFile, names: all });
  const { access, stop } = await tokens.catch((fault: unknown) => {
    unwatch();
    throw fault;
  });
  return {
    access,
    certificate,
    stop: () => {
      unwatch();
      stop();
    },
  };
}

function namesOf(certificate: HttpCertificate | undefined): readonly string[] {
  return certificate === undefined ? [] : certificate.current.names;
}

interface TokenParts {
  readonly config: Config;
  readonly logger: Logger;
  readonly path: string;
  /** The host names under which clients reach this node. */
  readonly names: readonly string[];
}

async function openTokens(parts: TokenParts): Promise<Pick<ClientAccess, 'access' | 'stop'>> {
  const { logger, path } = parts;
  let access: TokenAccess | undefined;
  const file = new WatchedFile({
    path,
    clock: realClock,
    onChange: (text) => {
      const read = parseTokens(text);
      if (read.kind === 'fault')
        logger.error({ path, problem: read.problem }, 'invalid_tokens_file_ignored');
      else replaceCredentials(access, read.credentials, logger);
    },
    onMissing: ({ message }) =>
      logger.error({ path, problem: message }, 'unreadable_tokens_file_ignored'),
  });
  const text = await file.start().catch((error: Error) => {
    throw new SettingFileError(
      `AUTH_TOKENS_FILE ${path} cannot be read: ${error.message}; check the path and its permissions`,
    );
  });
  try {
    access = accessTo(credentialsIn(text, path), parts);
  } catch (fault) {
    file.stop();
    throw fault;
  }
  return { access, stop: () => file.stop() };
}

function replaceCredentials(
  access: TokenAccess | undefined,
  credentials: readonly Credential[],
  logger: Logger,
): void {
  access?.replace(credentials);
  logger.info({ tokens: credentials.length }, 'tokens_reloaded');
}

function credentialsIn(text: string, path: string): readonly Credential[] {
  const read = parseTokens(text);
  if (read.kind === 'tokens') return read.credentials;
  throw new SettingFileError(
    `AUTH_TOKENS_FILE ${path} ${read.problem}; "quorate token new --actor gpu-7 --role worker" prints an entry`,
  );
}

function accessTo(credentials: readonly Credential[], { config, names }: TokenParts): TokenAccess {
  return new TokenAccess({
    credentials,
    key: sessionKey(config),
    anonymous: config.http.anonymous,
    judgeHost: createHostCheck(names),
    clock: realClock,
    nonce: () => randomBytes(NONCE_BYTES).toString('base64url'),
  });
}

/**
 * Returns the key for session cookies. Nodes that share a cluster secret accept each other's cookies. Without a secret,
 * cookies are valid only on this node and until it restarts.
 */
function sessionKey({ cluster }: Config): Buffer {
  const secret = cluster?.secret;
  if (secret === undefined) return randomBytes(KEY_BYTES);
  return Buffer.from(hkdfSync('sha256', secret, '', 'quorate browser sessions', KEY_BYTES));
}
