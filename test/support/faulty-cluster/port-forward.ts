/**
 * Forwards a loopback port of this machine to a loopback port inside a network namespace.
 *
 * A socket stays in the namespace in which it was created. So the listener is created here, and passed to a process
 * that runs inside.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { join } from 'node:path';

export class PortForward {
  readonly port: number;
  readonly #child: ChildProcess;

  private constructor(port: number, child: ChildProcess) {
    this.port = port;
    this.#child = child;
  }

  /** `under` is the command that enters the namespace, and `port` is the target inside it. */
  static async open(under: readonly string[], port: number): Promise<PortForward> {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port: outside } = server.address() as AddressInfo;
    const [program, ...words] = [...under, process.execPath];
    const child = fork(join(import.meta.dirname, 'port-forward-process.ts'), [String(port)], {
      execPath: program,
      execArgv: [...words, '--import', 'tsx'],
    });
    await passListener(child, server);
    return new PortForward(outside, child);
  }

  async close(): Promise<void> {
    if (!this.#child.connected) return;
    const over = once(this.#child, 'exit');
    this.#child.disconnect();
    await over;
  }
}

/** Resolves when only the child accepts connections. @throws if the child exits first */
async function passListener(child: ChildProcess, server: Server): Promise<void> {
  const open = once(child, 'message');
  const gone = once(child, 'exit').then(() => {
    throw new Error('the port forwarder exited at its start');
  });
  gone.catch(() => undefined);
  child.send('listener', server);
  await Promise.race([open, gone]);
  server.close();
}
