import { connect, type Socket } from 'node:net'

export interface IdleConnections extends Disposable {
  /** The number of connections that the server has not closed. */
  readonly open: number
}

/** Opens connections to a loopback port and sends nothing. Resolves when each has connected or failed. */
export async function idleConnections(port: number, count: number): Promise<IdleConnections> {
  const sockets = new Set<Socket>()
  for (let index = 0; index < count; index++) {
    const socket = connect(port, '127.0.0.1')
    sockets.add(socket)
    socket.on('error', () => {}).resume()
    socket.once('close', () => sockets.delete(socket))
    await new Promise((resolve) => socket.once('connect', resolve).once('close', resolve))
  }
  return {
    get open() {
      return sockets.size
    },
    [Symbol.dispose]() {
      for (const socket of sockets) socket.destroy()
    },
  }
}
