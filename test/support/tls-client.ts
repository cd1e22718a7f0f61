import { type ConnectionOptions, connect } from 'node:tls'

/** Whether the server started speaking HTTP/2 or closed the connection. */
export type Reception = 'served' | 'closed'

/** Connects over TLS and waits until the server sends data or closes the connection. */
export function connectTls(port: number, options: ConnectionOptions): Promise<Reception> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1', ALPNProtocols: ['h2'], ...options })
    socket.on('error', () => {})
    socket.once('data', () => {
      resolve('served')
      socket.destroy()
    })
    socket.once('close', () => resolve('closed'))
  })
}
