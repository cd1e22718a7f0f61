import type {
  ClientHttp2Session,
  ClientHttp2Stream,
  IncomingHttpHeaders,
  OutgoingHttpHeaders,
} from 'node:http2'
import {
  type CallOptions,
  Client,
  type ClientDuplexStream,
  credentials,
  type Metadata,
  type ServiceError,
} from '@grpc/grpc-js'
import type { Codec } from '../../src/base/encoding/bytes.js'
import { MetastoreError, messageOf } from '../../src/base/errors/errors.js'
import type { CallStatus } from '../../src/net/rpc/call-context.js'
import type { Host, HostOptions } from '../../src/net/rpc/host.js'
import type { Interceptor } from '../../src/net/rpc/interceptor.js'
import type { CallKind, MethodDescriptor, ResponseSink, Route } from '../../src/net/rpc/method.js'
import { type HostKind, newHost } from './hosts.js'

/**
 * The test service's messages are strings. Those starting with `garbage` simulate unparsable bytes.
 */
export const textCodec: Codec<string> = {
  name: 'test.Text',
  encode(message) {
    if (message === 'not encodable') throw new Error('cannot be encoded')
    return Buffer.from(message)
  },
  encodeParts(message) {
    return message.startsWith('in parts')
      ? message.split(/(?=,)/).map((part) => Buffer.from(part))
      : undefined
  },
  decode(bytes) {
    const text = Buffer.from(bytes).toString()
    if (text.startsWith('garbage')) throw new MetastoreError('malformed-message')
    return text
  },
}

export function textMethod(name: string, kind: CallKind): MethodDescriptor<string, string> {
  return { path: `/test.Text/${name}`, kind, request: textCodec, response: textCodec }
}

/** Uses a leading number in the error message as the status code. Defaults to UNKNOWN (2). */
export function errorToStatus(thrown: unknown): CallStatus {
  const message = messageOf(thrown)
  if (message === 'context deadline exceeded') return { code: 4, message }
  return { code: Number.parseInt(message, 10) || 2, message }
}

export interface Running {
  readonly host: Host
  readonly port: number
  readonly client: TextClient
  /** Closes the client and the host. */
  close(): Promise<void>
}

/** Creates a host with limits low enough for tests to exceed. */
export function makeHost(
  kind: HostKind,
  routes: readonly Route[],
  interceptors: readonly Interceptor[] = [],
): Host {
  const options: HostOptions = {
    routes,
    interceptors,
    errorToStatus,
    maxReceiveBytes: 1000,
    maxConcurrentStreams: 10_000,
  }
  return newHost(kind, options, rethrow)
}

export async function serve(
  kind: HostKind,
  routes: readonly Route[],
  interceptors?: readonly Interceptor[],
): Promise<Running> {
  const host = makeHost(kind, routes, interceptors)
  const port = await host.bind('127.0.0.1', 0)
  const client = new TextClient(port)
  return {
    host,
    port,
    client,
    async close() {
      client.close()
      await host.close({ graceMs: 100 })
    },
  }
}

function rethrow(error: unknown): void {
  throw error
}

/** A grpc-js client for methods with string messages. */
export class TextClient {
  readonly #client: Client

  constructor(port: number, channelCredentials = credentials.createInsecure()) {
    this.#client = new Client(`127.0.0.1:${port}`, channelCredentials, {
      'grpc.use_local_subchannel_pool': 1,
      'grpc.max_receive_message_length': -1,
      // grpc-js sends an IP address as the TLS server name, which Node 26 rejects.
      'grpc.ssl_target_name_override': 'localhost',
    })
  }

  unary(
    path: string,
    request: string,
    options: CallOptions & { metadata?: Metadata; onCall?: (cancel: () => void) => void } = {},
  ): Promise<string> {
    return new Promise((resolve, reject) => {
      const respond = (error: ServiceError | null, response?: string) =>
        error === null ? resolve(response ?? '') : reject(error)
      const { metadata, onCall, ...rest } = options
      const call =
        metadata === undefined
          ? this.#client.makeUnaryRequest(path, toBytes, toText, request, rest, respond)
          : this.#client.makeUnaryRequest(path, toBytes, toText, request, metadata, rest, respond)
      onCall?.(() => call.cancel())
    })
  }

  stream(path: string, options: CallOptions = {}): ClientDuplexStream<string, string> {
    const call = this.#client.makeBidiStreamRequest(path, toBytes, toText, options)
    call.on('error', () => {})
    return call
  }

  close(): void {
    this.#client.close()
  }
}

/** Collects a call's responses and final status. */
export async function collect(
  call: ClientDuplexStream<string, string>,
): Promise<{ responses: string[]; status: number; message: string }> {
  const responses: string[] = []
  call.on('data', (response: string) => responses.push(response))
  return new Promise((resolve) => {
    call.on('status', (ended) => resolve({ responses, status: ended.code, message: ended.details }))
  })
}

/** A promise, and the function that resolves it. */
export function deferred<T = void>(): { promise: Promise<T>; resolve: (value: T) => void } {
  let resolve: (value: T) => void = () => {}
  const promise = new Promise<T>((settle) => {
    resolve = settle
  })
  return { promise, resolve }
}

/** Returns a 1,000-byte response that starts with its index. */
export function numbered(index: number): string {
  return `${index}`.padStart(6, '0').padEnd(1000, '.')
}

/**
 * Sends `total` responses, waiting whenever the sink is full. `onFull` receives the number sent so
 * far.
 */
export function sendNumbered(
  sink: ResponseSink<string>,
  total: number,
  onFull: (sent: number) => void,
): Promise<void> {
  let sent = 0
  return new Promise((resolve) => {
    const sendMore = (): void => {
      while (sent < total) {
        if (sink.send(numbered(sent++))) continue
        onFull(sent)
        return
      }
      resolve()
    }
    sink.onDrain(sendMore)
    sendMore()
  })
}

function toBytes(text: string): Buffer {
  return Buffer.from(text)
}

function toText(bytes: Buffer): string {
  return bytes.toString()
}

/** Opens a request with node:http2, to test behaviour that gRPC clients cannot produce. */
export function openRaw(
  session: ClientHttp2Session,
  path: string,
  headers: OutgoingHttpHeaders = {},
): ClientHttp2Stream {
  return session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
    ...headers,
  })
}

/** Encodes a length-prefixed gRPC message. */
export function framed(text: string): Buffer {
  const message = toBytes(text)
  const head = Buffer.alloc(5)
  head.writeUInt32BE(message.length, 1)
  return Buffer.concat([head, message])
}

/** Reads the status of a trailers-only response. */
export function statusOf(headers: IncomingHttpHeaders): { code: number; message: string } {
  const message = String(headers['grpc-message'] ?? '')
  return { code: Number(headers['grpc-status']), message: decodeURIComponent(message) }
}
