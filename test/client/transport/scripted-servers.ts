import { once } from 'node:events'
import { createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2'
import { type AddressInfo, createServer, connect as dial, type Server, type Socket } from 'node:net'
import { onTestFinished } from 'vitest'

/** Listens until the test ends, and returns the endpoint. */
export async function listen(server: Server, path?: string): Promise<string> {
  server.on('connection', (socket: Socket) => onTestFinished(() => void socket.destroy()))
  onTestFinished(() => void server.close())
  await once(
    server.listen(path === undefined ? { host: '127.0.0.1', port: 0 } : { path }),
    'listening',
  )
  return path === undefined
    ? `127.0.0.1:${(server.address() as AddressInfo).port}`
    : `unix://${path}`
}

/** Forwards connections to `endpoint`. What clients send goes through `relay`. */
export function proxyTo(
  endpoint: string | undefined,
  relay: (client: Socket, server: Socket) => void = (client, server) => client.pipe(server),
): Server {
  return createServer((client) => {
    const server = dial(Number(endpoint?.split(':')[1]), '127.0.0.1')
    client.on('error', () => {}).on('close', () => server.destroy())
    server.on('error', () => {}).pipe(client)
    relay(client, server)
  })
}

/** A server that handles each complete request with `respond`, and counts them. */
export async function scriptedServer(respond: (stream: ServerHttp2Stream, count: number) => void) {
  const seen = { requests: 0 }
  const server = createHttp2Server().on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => {})
    stream.resume().on('end', () => respond(stream, ++seen.requests))
  })
  return { seen, endpoint: await listen(server) }
}

export function respondEmpty(stream: ServerHttp2Stream): void {
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true })
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
  // A response whose header has revision 7.
  stream.end(Buffer.of(0, 0, 0, 0, 4, 0x0a, 2, 0x18, 7))
}
