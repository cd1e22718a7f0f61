import { connect, createServer, type Server, type Socket } from 'node:net'

/** A connection between two members. A cut link passes no data, and neither side is notified. */
interface Connection {
  readonly link: string
  readonly sockets: readonly [Socket, Socket]
}

/** Returns the source address of member `number`. */
export function addressOf(number: number): string {
  return `127.0.1.${number}`
}

/** Proxies peer traffic, and can block it in one or both directions. */
export class Links implements AsyncDisposable {
  readonly #servers: Server[] = []
  readonly #connections = new Set<Connection>()
  readonly #cut = new Set<string>()

  /** Opens a proxy for member `to`, which listens on `port`. Returns the proxy's port. */
  async open(to: number, port: number): Promise<number> {
    const server = createServer((socket) => {
      const from = Number(socket.remoteAddress?.split('.').at(-1))
      this.#connect(`${from}>${to}`, socket, port)
    })
    this.#servers.push(server)
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const address = server.address()
    if (address === null || typeof address === 'string') throw new Error('no port')
    return address.port
  }

  cut(from: number, to: number): void {
    const link = `${from}>${to}`
    this.#cut.add(link)
    for (const connection of this.#connections) {
      if (connection.link === link) hold(connection)
    }
  }

  /** Restores the links. Buffered data is delivered if `isLate`, and dropped otherwise. */
  restore(isLate: boolean): void {
    for (const connection of this.#connections) {
      if (!this.#cut.has(connection.link)) continue
      if (isLate) join(connection)
      else for (const socket of connection.sockets) socket.destroy()
    }
    this.#cut.clear()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { sockets } of this.#connections) for (const socket of sockets) socket.destroy()
    for (const server of this.#servers) {
      await new Promise<void>((resolve) => server.close(() => resolve()))
    }
  }

  #connect(link: string, socket: Socket, port: number): void {
    const connection: Connection = { link, sockets: [socket, connect(port, '127.0.0.1')] }
    this.#connections.add(connection)
    for (const each of connection.sockets) {
      each.setNoDelay()
      each.on('error', () => {})
      each.on('close', () => {
        this.#connections.delete(connection)
        for (const other of connection.sockets) other.destroy()
      })
    }
    if (!this.#cut.has(link)) join(connection)
  }
}

function join({ sockets: [one, other] }: Connection): void {
  one.pipe(other)
  other.pipe(one)
}

function hold({ sockets: [one, other] }: Connection): void {
  one.unpipe(other).pause()
  other.unpipe(one).pause()
}
