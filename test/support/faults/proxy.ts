/**
 * A TCP proxy between two peers. It can cut the link, or delay or hold the traffic in either direction.
 *
 * ```
 *            ┌──────────── link ────────────┐
 *  dialler ──┼──▶ there: open, slow, held ──┼──▶ target
 *            ┼◀── back:  open, slow, held ◀─┼──
 *            └── cut: reset all sockets ────┘
 * ```
 *
 * `held` imitates packet loss: neither data nor a close arrives until the hold ends, and then everything is delivered.
 * New connections still open, because a proxy cannot make a connection attempt hang. `cut` resets open and new
 * connections.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

export type Condition =
  | { readonly kind: 'open' }
  | { readonly kind: 'slow'; readonly milliseconds: number }
  | { readonly kind: 'held' };

export const OPEN: Condition = { kind: 'open' };
export const HELD: Condition = { kind: 'held' };

export type Direction = 'there' | 'back';

/** The most bytes that a flow buffers before it stops reading from the sender. */
const UNDER_WAY_BYTES_MAX = 4 * 1024 * 1024;

/** A chunk of data, or the end of the stream, that waits for its delivery time. */
interface Delayed {
  readonly due: number;
  readonly deliver: () => void;
  readonly bytes: number;
}

/**
 * libuv refuses to reset a socket while its shutdown is pending. Node 20 then never closes the handle, and hangs when
 * the process exits. Such a socket is closed without a reset.
 */
function resetSocket(socket: Socket): void {
  if (socket.writableEnded && !socket.writableFinished) socket.destroy();
  else socket.resetAndDestroy();
}

/** One direction of one connection. */
class Flow {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #underWay: Delayed[] = [];
  #condition: Condition;
  #bytes = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(from: Socket, to: Socket, condition: Condition) {
    this.#from = from;
    this.#to = to;
    this.#condition = condition;
    from.on('data', (bytes) => this.#take(bytes.length, () => void to.write(bytes)));
    from.on('end', () => this.#take(0, () => void to.end()));
    // A reset is delayed and held like data.
    from.on('error', () => this.#take(0, () => resetSocket(to)));
    from.on('close', () => this.#take(0, () => to.destroySoon()));
    to.on('drain', () => this.#pump());
    this.#pump();
  }

  set(condition: Condition): void {
    this.#condition = condition;
    this.#pump();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#underWay.length = 0;
  }

  #take(bytes: number, deliver: () => void): void {
    const delay = this.#condition.kind === 'slow' ? this.#condition.milliseconds : 0;
    this.#underWay.push({ due: performance.now() + delay, deliver, bytes });
    this.#bytes += bytes;
    this.#pump();
  }

  /** Delivers the chunks that are due, and pauses the sender while the flow is held or full. */
  #pump(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#condition.kind !== 'held') this.#deliver();
    const isOpen = this.#condition.kind !== 'held' && !this.#to.writableNeedDrain;
    if (isOpen && this.#bytes < UNDER_WAY_BYTES_MAX) this.#from.resume();
    else this.#from.pause();
  }

  #deliver(): void {
    for (let next = this.#underWay[0]; next !== undefined; next = this.#underWay[0]) {
      const wait = next.due - performance.now();
      if (wait > 0) {
        this.#timer = setTimeout(() => this.#pump(), Math.ceil(wait));
        return;
      }
      this.#underWay.shift();
      this.#bytes -= next.bytes;
      if (!this.#to.destroyed) next.deliver();
    }
  }
}

/** A connection through a link. */
export class Connection {
  readonly #sockets: readonly [Socket, Socket];
  readonly #flows: Readonly<Record<Direction, Flow>>;

  constructor(dialler: Socket, target: Socket, conditions: Readonly<Record<Direction, Condition>>) {
    for (const socket of [dialler, target]) socket.setNoDelay(true);
    this.#sockets = [dialler, target];
    this.#flows = {
      there: new Flow(dialler, target, conditions.there),
      back: new Flow(target, dialler, conditions.back),
    };
  }

  set(direction: Direction, condition: Condition): void {
    this.#flows[direction].set(condition);
  }

  /** Resets both sockets, and discards buffered data. */
  reset(): void {
    for (const flow of Object.values(this.#flows)) flow.stop();
    for (const socket of this.#sockets) resetSocket(socket);
  }

  get isOver(): boolean {
    return this.#sockets.every(({ destroyed }) => destroyed);
  }

  /** Resolves when both sockets are closed. */
  async over(): Promise<void> {
    await Promise.all(this.#sockets.map(closed));
  }
}

/** Resolves when the socket is closed, even after an error. */
async function closed(socket: Socket): Promise<void> {
  if (!socket.closed) await new Promise((resolve) => socket.once('close', resolve));
}

export interface Target {
  readonly host: string;
  readonly port: number;
}

export class Link {
  readonly #server: Server;
  readonly #target: Target;
  readonly #conditions: Record<Direction, Condition> = { there: OPEN, back: OPEN };
  readonly #connections = new Set<Connection>();
  #isCut = false;

  private constructor(target: Target) {
    this.#target = target;
    this.#server = createServer({ allowHalfOpen: true }, (dialler) => this.#accept(dialler));
  }

  /** Listens on a free port, which stays the same across restarts of the target. */
  static async open(target: Target, host = '127.0.0.1'): Promise<Link> {
    const link = new Link(target);
    link.#server.listen(0, host);
    await once(link.#server, 'listening');
    return link;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** The open connections, oldest first. */
  get connections(): readonly Connection[] {
    return [...this.#connections].filter(({ isOver }) => !isOver);
  }

  /** Sets the condition of all current and future connections. */
  set(direction: Direction, condition: Condition): void {
    this.#conditions[direction] = condition;
    for (const connection of this.#connections) connection.set(direction, condition);
  }

  cut(): void {
    this.#isCut = true;
    this.reset();
  }

  reset(): void {
    for (const connection of this.#connections) connection.reset();
  }

  /** Restores normal traffic in both directions. */
  heal(): void {
    this.#isCut = false;
    this.set('there', OPEN);
    this.set('back', OPEN);
  }

  async close(): Promise<void> {
    const closed = once(this.#server, 'close');
    this.#server.close();
    this.cut();
    await Promise.all([...this.#connections].map((connection) => connection.over()));
    await closed;
  }

  #accept(dialler: Socket): void {
    dialler.on('error', () => undefined);
    if (this.#isCut) {
      dialler.resetAndDestroy();
      return;
    }
    const target = connect({ ...this.#target, allowHalfOpen: true });
    target.on('error', () => undefined);
    const connection = new Connection(dialler, target, { ...this.#conditions });
    this.#connections.add(connection);
    void connection.over().then(() => this.#connections.delete(connection));
  }
}
