import type { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import {
  Client,
  type ClientUnaryCall,
  credentials,
  Metadata,
  type MethodDefinition,
  type ServiceError,
  status,
} from '@grpc/grpc-js'
import { loadSync } from '@grpc/proto-loader'
import type { JsonObject } from './scenario.js'

/** Options sent along with a request. */
export interface CallDetails {
  readonly metadata: Readonly<Record<string, string>>
  readonly deadlineMs?: number
}

/** A call that may stay open, and the messages it has received. */
export interface OpenCall {
  /** The messages in order, followed by the final status: `{"end":"OK"}` or an error. */
  readonly received: JsonObject[]
  readonly isOpen: boolean
  send(message: JsonObject): void
  finish(): void
  cancel(): void
}

const patienceMs = 10_000
const clientGaveUp = { code: 'DEADLINE_EXCEEDED', message: '<the client gave up>' }

type Method = MethodDefinition<JsonObject, JsonObject>

const packages = loadSync(
  [
    ...['kv', 'watch', 'lease', 'cluster', 'maintenance', 'auth'].map(
      (name) => `etcdserverpb/${name}.proto`,
    ),
    'v3lockpb/lock.proto',
    'v3electionpb/election.proto',
  ],
  {
    keepCase: true,
    longs: String,
    enums: String,
    bytes: String,
    defaults: false,
    includeDirs: [fileURLToPath(new URL('../../../proto', import.meta.url))],
  },
)

/** Calls etcd methods by name, such as `KV.Put`, with JSON requests and responses. */
export class GrpcCalls {
  readonly #client: Client

  constructor(endpoint: string) {
    this.#client = new Client(endpoint, credentials.createInsecure(), {
      'grpc.use_local_subchannel_pool': 1,
      'grpc.max_receive_message_length': -1,
      'grpc.max_send_message_length': -1,
    })
  }

  /** Resolves with `{"ok":…}` or `{"error":…}`. */
  unary(name: string, request: JsonObject, details: CallDetails): Promise<JsonObject> {
    return new Promise((resolve) => {
      this.#request(name, request, details, (error, ok = {}) => resolve(error ? { error } : { ok }))
    })
  }

  open(name: string, request: JsonObject | undefined, details: CallDetails): OpenCall {
    const { path, requestSerialize, responseDeserialize, ...kind } = methodNamed(name)
    const call = new ReceivingCall()
    if (!kind.requestStream && !kind.responseStream) {
      const patient = { deadlineMs: Number.POSITIVE_INFINITY, ...details }
      const unary = this.#request(name, request ?? {}, patient, (error, answer = {}) =>
        call.end(error ? { error } : answer),
      )
      return call.connect({ cancel: () => unary.cancel() })
    }
    const [encode, decode] = [requestSerialize, responseDeserialize]
    const metadata = metadataOf(details)
    if (kind.requestStream) {
      const stream = this.#client.makeBidiStreamRequest(path, encode, decode, metadata)
      if (request !== undefined) stream.write(request)
      return call.connect(stream).follow(stream)
    }
    const stream = this.#client.makeServerStreamRequest(
      path,
      encode,
      decode,
      request ?? {},
      metadata,
    )
    return call.connect(stream).follow(stream)
  }

  close(): void {
    this.#client.close()
  }

  #request(
    name: string,
    request: JsonObject,
    details: CallDetails,
    done: (error: JsonObject | undefined, answer?: JsonObject) => void,
  ): ClientUnaryCall {
    const { path, requestSerialize, responseDeserialize } = methodNamed(name)
    const deadline = Date.now() + (details.deadlineMs ?? patienceMs)
    const failure = (error: ServiceError) =>
      // The server may notice the deadline first, in which case its status arrives before the
      // client's own.
      Date.now() < deadline ? failureOf(error) : clientGaveUp
    return this.#client.makeUnaryRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
      metadataOf(details),
      { deadline },
      (error, answer) => done(error ? failure(error) : undefined, answer),
    )
  }
}

/** The sending side of a call. */
interface Sending {
  write?(message: JsonObject): void
  end?(): void
  cancel(): void
}

class ReceivingCall implements OpenCall {
  readonly received: JsonObject[] = []
  isOpen = true
  #sending: Sending | undefined

  connect(sending: Sending): this {
    this.#sending = sending
    return this
  }

  follow(stream: Readable): this {
    stream.on('data', (message: JsonObject) => this.received.push(message))
    stream.on('error', () => undefined)
    stream.on('status', (end: ServiceError) =>
      this.end(end.code === status.OK ? { end: 'OK' } : { error: failureOf(end) }),
    )
    return this
  }

  end(last: JsonObject): void {
    if (this.isOpen) this.received.push(last)
    this.isOpen = false
  }

  send(message: JsonObject): void {
    this.#sending?.write?.(message)
  }

  finish(): void {
    this.#sending?.end?.()
  }

  cancel(): void {
    this.isOpen = false
    this.#sending?.cancel()
  }
}

/** Looks up a method of `proto/`, such as `KV.Put`. */
export function methodNamed(name: string): Method {
  const [service = '', method = ''] = name.split('.')
  const packageName = { Lock: 'v3lockpb', Election: 'v3electionpb' }[service] ?? 'etcdserverpb'
  const methods = packages[`${packageName}.${service}`] as Readonly<Record<string, Method>>
  const found = methods?.[method]
  if (found === undefined) throw new Error(`unknown etcd method: ${name}`)
  return found
}

function metadataOf({ metadata }: CallDetails): Metadata {
  const fields = new Metadata()
  for (const [name, value] of Object.entries(metadata)) fields.set(name, value)
  return fields
}

function failureOf({ code, details }: ServiceError): JsonObject {
  return { code: status[code] ?? code, message: details }
}
