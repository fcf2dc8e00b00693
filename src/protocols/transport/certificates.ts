/**
 * What proves this node by TLS. It is read anew every minute: certificates are renewed by replacing their
 * files, and nothing has to be restarted. What cannot be used, like a key without its certificate, is kept
 * out, and what was in use stays.
 */
import { X509Certificate } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { Complaints } from './complaints.ts';

/** PEM. Only certificates of this authority are accepted. */
export interface TlsIdentity {
  readonly key: string;
  readonly cert: string;
  readonly ca: string;
}

export interface TlsSource {
  /** @throws where something is missing, or does not belong together */
  read(): Promise<TlsIdentity>;
  /** Told when another certificate is in use from now on, and until when it is valid. */
  renewed(validTo: string): void;
}

export interface CertificatesOptions {
  readonly source: TlsSource;
  readonly clock: Clock;
  /** Told what an operator has to see to. */
  readonly tell: (error: Error) => void;
}

const LOOK_MS: Milliseconds = 60_000;
const DAY_MS: Milliseconds = 86_400_000;
/** So long before a certificate expires it is said, once a day. */
const WARNING_MS: Milliseconds = 14 * DAY_MS;

export class Certificates {
  readonly #options: CertificatesOptions;
  readonly #warnings: Complaints;
  #current: TlsIdentity;
  #follow: (renewed: TlsIdentity) => void = () => undefined;
  /** Why the last ones that were read are not in use. */
  #fault: string | undefined;
  #cancel: () => void = () => undefined;
  #isStopped = false;

  private constructor(options: CertificatesOptions, current: TlsIdentity) {
    this.#options = options;
    this.#warnings = new Complaints(options.clock, options.tell, DAY_MS);
    this.#current = current;
  }

  /** @throws what the source throws */
  static async read(options: CertificatesOptions): Promise<Certificates> {
    return new Certificates(options, await options.source.read());
  }

  get current(): TlsIdentity {
    return this.#current;
  }

  /** Looks after them from now on; `follow` is given those that take the place of the current ones. */
  watch(follow: (renewed: TlsIdentity) => void): void {
    this.#follow = follow;
    this.#lookSoon();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  #lookSoon(): void {
    this.#warn('CLUSTER_TLS_CERT', this.#current.cert);
    this.#warn('CLUSTER_TLS_CA', this.#current.ca);
    this.#cancel = this.#options.clock.after(LOOK_MS, () => void this.#look());
  }

  async #look(): Promise<void> {
    try {
      this.#take(await this.#options.source.read());
    } catch (error) {
      this.#keepOut((error as Error).message);
    }
    if (!this.#isStopped) this.#lookSoon();
  }

  #take(read: TlsIdentity): void {
    this.#fault = undefined;
    if (this.#isStopped || isDeepStrictEqual(read, this.#current)) return;
    this.#follow(read);
    this.#current = read;
    this.#options.source.renewed(validTo(read.cert).toISOString());
  }

  #keepOut(fault: string): void {
    if (fault === this.#fault) return;
    this.#fault = fault;
    const line = `the certificate in use stays, because the files cannot be used: ${fault}`;
    this.#options.tell(new Error(line));
  }

  #warn(setting: string, pem: string): void {
    const end = validTo(pem);
    if (end.getTime() - this.#options.clock.now() > WARNING_MS) return;
    this.#warnings.complain(
      setting,
      `${setting} is valid until ${end.toISOString()}, and other nodes refuse it after that: replace its file and that of its key with renewed ones; no restart is needed`,
    );
  }
}

function validTo(pem: string): Date {
  return new Date(new X509Certificate(pem).validTo);
}
