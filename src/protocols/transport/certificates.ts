/**
 * Holds this node's TLS credentials and reloads them every minute, so that certificates can be renewed by replacing the
 * files without a restart. If the new files are unusable, for example a key without its certificate, the current
 * credentials stay in use.
 */
import { X509Certificate } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { ErrorThrottle } from './error-throttle.ts';

/** TLS credentials in PEM format. Only peer certificates signed by `ca` are accepted. */
export interface TlsIdentity {
  readonly key: string;
  readonly cert: string;
  readonly ca: string;
}

export interface TlsSource {
  /** @throws if a file is missing or the files do not match each other */
  read(): Promise<TlsIdentity>;
  /** Called with the expiry date when a new certificate takes effect. */
  renewed(validTo: string): void;
}

export interface CertificatesOptions {
  readonly source: TlsSource;
  readonly clock: Clock;
  /** Called with problems that need an operator's attention. */
  readonly tell: (error: Error) => void;
}

const RELOAD_INTERVAL_MS: Milliseconds = 60_000;
const DAY_MS: Milliseconds = 86_400_000;
/** How long before a certificate expires the daily warnings start. */
const WARNING_MS: Milliseconds = 14 * DAY_MS;

export class Certificates {
  readonly #options: CertificatesOptions;
  readonly #warnings: ErrorThrottle;
  #current: TlsIdentity;
  #follow: (renewed: TlsIdentity) => void = () => undefined;
  /** The error from the last reload, if it failed. */
  #lastError: string | undefined;
  #cancel: () => void = () => undefined;
  #isStopped = false;

  private constructor(options: CertificatesOptions, current: TlsIdentity) {
    this.#options = options;
    this.#warnings = new ErrorThrottle(options.clock, options.tell, DAY_MS);
    this.#current = current;
  }

  /** @throws any error from `source.read` */
  static async read(options: CertificatesOptions): Promise<Certificates> {
    return new Certificates(options, await options.source.read());
  }

  get current(): TlsIdentity {
    return this.#current;
  }

  /** Starts the periodic reload. `follow` is called with the new credentials whenever they change. */
  watch(follow: (renewed: TlsIdentity) => void): void {
    this.#follow = follow;
    this.#scheduleReload();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  #scheduleReload(): void {
    this.#warn('CLUSTER_TLS_CERT', this.#current.cert);
    this.#warn('CLUSTER_TLS_CA', this.#current.ca);
    this.#cancel = this.#options.clock.after(RELOAD_INTERVAL_MS, () => void this.#reload());
  }

  async #reload(): Promise<void> {
    try {
      this.#take(await this.#options.source.read());
    } catch (error) {
      this.#reportReloadError((error as Error).message);
    }
    if (!this.#isStopped) this.#scheduleReload();
  }

  #take(read: TlsIdentity): void {
    this.#lastError = undefined;
    if (this.#isStopped || isDeepStrictEqual(read, this.#current)) return;
    this.#follow(read);
    this.#current = read;
    this.#options.source.renewed(validTo(read.cert).toISOString());
  }

  #reportReloadError(fault: string): void {
    if (fault === this.#lastError) return;
    this.#lastError = fault;
    const line = `the certificate in use stays, because the files cannot be used: ${fault}`;
    this.#options.tell(new Error(line));
  }

  #warn(setting: string, pem: string): void {
    const end = validTo(pem);
    if (end.getTime() - this.#options.clock.now() > WARNING_MS) return;
    this.#warnings.report(
      setting,
      `${setting} is valid until ${end.toISOString()}, and other nodes refuse it after that: replace its file and that of its key with renewed ones; no restart is needed`,
    );
  }
}

function validTo(pem: string): Date {
  return new Date(new X509Certificate(pem).validTo);
}
