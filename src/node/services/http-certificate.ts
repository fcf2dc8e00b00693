/**
 * The TLS certificate of the HTTP server. It is reloaded when the certificate file or the key file changes, so a
 * renewal needs no restart. While the two files do not match, the current certificate stays in use.
 */
import type { Logger } from 'pino';
import { type HttpTls, type HttpTlsFiles, readHttpTls } from '../../config/tls-files.ts';
import { WatchedFile } from '../../config/watched-file.ts';
import { realClock } from '../../base/real-clock.ts';

export class HttpCertificate {
  readonly #files: HttpTlsFiles;
  readonly #logger: Logger;
  readonly #watched: readonly WatchedFile[];
  #current: HttpTls;
  #follow: (renewed: HttpTls) => void = () => undefined;

  private constructor(files: HttpTlsFiles, current: HttpTls, logger: Logger) {
    this.#files = files;
    this.#current = current;
    this.#logger = logger;
    this.#watched = [files.cert, files.key].map(
      (path) =>
        new WatchedFile({
          path,
          clock: realClock,
          onChange: () => void this.#renew(),
          onMissing: ({ message }) => this.#logIgnored(message),
        }),
    );
  }

  /** @throws SettingFileError if the certificate is unusable. */
  static async open(files: HttpTlsFiles, logger: Logger): Promise<HttpCertificate> {
    const certificate = new HttpCertificate(files, await readHttpTls(files), logger);
    await Promise.all(certificate.#watched.map((file) => file.start()));
    return certificate;
  }

  get current(): HttpTls {
    return this.#current;
  }

  /** Registers the callback that receives each renewed certificate. */
  follow(follow: (renewed: HttpTls) => void): void {
    this.#follow = follow;
  }

  stop(): void {
    for (const file of this.#watched) file.stop();
  }

  async #renew(): Promise<void> {
    try {
      this.#current = await readHttpTls(this.#files);
      this.#follow(this.#current);
      this.#logger.info('http_certificate_renewed');
    } catch (error) {
      this.#logIgnored((error as Error).message);
    }
  }

  #logIgnored(problem: string): void {
    this.#logger.warn({ problem }, 'new_http_certificate_ignored');
  }
}
