import { once } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2'
import { connect as connectTls, createSecureContext } from 'node:tls'
import { WatchCreateRequest, WatchRequest } from '../../../src/wire/index.js'
import type { Flood, LoadResult } from './job.js'
import { Latencies } from './latencies.js'
import { MessageReader } from './message-reader.js'
import { distinctKey } from './messages.js'
import { scanWatchResponse } from './watch-messages.js'

/** As large as the Go client's window grows. */
const windowBytes = 16 * 2 ** 20

export interface FloodOptions {
  readonly port: number
  readonly flood: Flood
  readonly inFlight: number
  /** Whether each operation runs to completion once, instead of repeating. */
  readonly once?: boolean
}

/**
 * Repeats an operation `inFlight` times in parallel until `stopped`. Counts successful operations,
 * or events for watches. A rejected request is not a failure: a server may shed a flood.
 */
export async function flood(options: FloodOptions, stopped: Promise<void>): Promise<LoadResult> {
  const measureFrom = performance.now()
  let calls = 0
  const operation = operationOf(options, () => calls++)
  const loops = Array.from({ length: options.inFlight }, async () => {
    do await operation()
    while (!options.once)
  })
  // The loops end with the worker process.
  await Promise.race([stopped, Promise.all(loops)])
  const elapsedMs = performance.now() - measureFrom
  return { calls, failed: 0, elapsedMs, latencies: new Latencies().recorded }
}

function operationOf({ port, flood }: FloodOptions, count: () => void): () => Promise<void> {
  if (flood.kind === 'handshakes') return handshakes(port, count)
  // Unlike FrameConnection, Node's client respects stream windows, which large requests need.
  const session = connect(`http://127.0.0.1:${port}`, {
    settings: { initialWindowSize: windowBytes },
    maxSessionMemory: 1024,
  })
  session.once('connect', () => session.setLocalWindowSize(windowBytes))
  if (flood.kind === 'replays') return replays(session, flood, count)
  const body = framed(flood.message)
  return () =>
    new Promise((resolve) => {
      open(session, flood.path)
        .on('trailers', (trailers) => trailers['grpc-status'] === '0' && count())
        .on('close', resolve)
        .resume()
        .end(body)
    })
}

function handshakes(port: number, count: () => void): () => Promise<void> {
  const secureContext = createSecureContext()
  const options = { host: '127.0.0.1', port, ALPNProtocols: ['h2'], rejectUnauthorized: false }
  return async () => {
    const socket = connectTls({ ...options, secureContext })
    await once(socket, 'secureConnect')
    count()
    socket.on('error', () => undefined).end()
    socket.resume()
  }
}

/** Each replay is a stream whose watchers divide the keys among them, and start at revision 1. */
function replays(
  session: ClientHttp2Session,
  { keys, watchers }: Flood & { readonly kind: 'replays' },
  count: () => void,
): () => Promise<void> {
  const share = keys / watchers
  const requests = Array.from({ length: watchers }, (_unused, index) => {
    const range = { key: distinctKey(index * share), rangeEnd: distinctKey((index + 1) * share) }
    const createRequest = WatchCreateRequest.create({ ...range, startRevision: 1 })
    return framed(WatchRequest.encode(WatchRequest.create({ createRequest })))
  })
  const body = Buffer.concat(requests)
  return () =>
    new Promise((resolve) => {
      const stream = open(session, '/etcdserverpb.Watch/Watch')
      let missing = keys
      const event = (): void => {
        count()
        if (--missing === 0) stream.destroy(new Error('caught up'))
      }
      const messages = new MessageReader((bytes) =>
        scanWatchResponse(bytes, { created() {}, event }),
      )
      stream.on('data', (bytes: Buffer) => messages.take(bytes)).on('close', resolve)
      stream.write(body)
    })
}

function open(session: ClientHttp2Session, path: string): ClientHttp2Stream {
  const headers = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' }
  return session.request({ ...headers, ':path': path }).on('error', () => undefined)
}

function framed(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5)
  prefix.writeUInt32BE(message.length, 1)
  return Buffer.concat([prefix, message])
}
