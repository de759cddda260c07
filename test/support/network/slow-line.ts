// A network between callers and servers on loopback: a rate and one queue in each direction, which all connections
// share, and a delay. A new connection costs a round trip, as TCP's handshake does. It has no loss and no slow start.
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

export interface LineShape {
  bytesPerSecond?: number;
  /** How long a packet may wait for its turn. Senders are held back beyond that. */
  queueMs?: number;
  roundTripMs?: number;
}

const PACKET_BYTES = 1400;
const TICK_MS = 5;

/** `then` runs when the packet has arrived. */
type Packet = { dueAt: number; then: () => void };

class Direction {
  bytes = 0;
  readonly senders = new Map<Socket, Socket>();
  readonly #packets: Packet[] = [];
  #freeAt = 0;

  constructor(private readonly shape: Required<LineShape>) {}

  send(bytes: number, then: () => void): void {
    this.bytes += bytes;
    this.#freeAt = Math.max(this.#freeAt, performance.now()) + (1000 * bytes) / this.shape.bytesPerSecond;
    this.#packets.push({ dueAt: this.#freeAt + this.shape.roundTripMs / 2, then });
  }

  /** The senders take turns, and a small packet always finds room. */
  tick(): void {
    for (let hasMore = true; hasMore;) {
      hasMore = false;
      for (const [from, to] of [...this.senders]) {
        const size = Math.min(PACKET_BYTES, from.readableLength);
        if (size === PACKET_BYTES && this.#freeAt - performance.now() > this.shape.queueMs) continue;
        const packet = from.read(size) as Buffer | null;
        if (packet === null) continue;
        this.send(packet.length, () => to.write(packet));
        this.senders.delete(from);
        this.senders.set(from, to);
        hasMore = true;
      }
    }
    while (this.#packets[0] && this.#packets[0].dueAt <= performance.now()) this.#packets.shift()!.then();
  }
}

export class SlowLine {
  readonly #up: Direction;
  readonly #down: Direction;
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #timer: NodeJS.Timeout;

  constructor({ bytesPerSecond = Infinity, queueMs = 100, roundTripMs = 0 }: LineShape = {}) {
    this.#up = new Direction({ bytesPerSecond, queueMs, roundTripMs });
    this.#down = new Direction({ bytesPerSecond, queueMs, roundTripMs });
    this.#timer = setInterval(() => [this.#up, this.#down].forEach((direction) => direction.tick()), TICK_MS);
  }

  get bytesUp(): number {
    return this.#up.bytes;
  }

  /** The address of these servers at the callers' end. Several take turns, connection by connection. */
  async to(...urls: string[]): Promise<string> {
    let turn = 0;
    const server = createServer({ allowHalfOpen: true }, (near) => this.#carry(near, urls[turn++ % urls.length]!));
    this.#servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `${new URL(urls[0]!).protocol}//127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  /** As a firewall does: the connections of this moment carry nothing any more, and nobody is told. */
  forget(): void {
    this.#up.senders.clear();
    this.#down.senders.clear();
  }

  /** Nothing is carried any more, on any connection. */
  cut(): void {
    clearInterval(this.#timer);
  }

  close(): void {
    this.cut();
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #carry(near: Socket, url: string): void {
    const far = connect({ port: Number(new URL(url).port), host: '127.0.0.1', allowHalfOpen: true });
    const join = (direction: Direction, from: Socket, to: Socket): void => {
      const end = (): void => void (direction.senders.delete(from) && direction.send(0, () => to.destroySoon()));
      this.#sockets.add(from);
      from.setNoDelay().on('readable', () => undefined);
      from.on('end', end).on('error', end);
    };
    join(this.#up, near, far);
    join(this.#down, far, near);
    this.#down.senders.set(far, near);
    this.#up.send(0, () => this.#down.send(0, () => this.#up.senders.set(near, far)));
  }
}
