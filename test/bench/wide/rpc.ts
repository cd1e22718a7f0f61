// The same requests over gRPC, as JSON, and through an embedded server's store.
import { EventEmitter, on } from 'node:events'
import { Agent, type IncomingMessage, request } from 'node:http'
import { Agent as TlsAgent } from 'node:https'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { fromBinary, fromJson, toBinary, toJsonString } from '@bufbuild/protobuf'
import { credentials } from '@grpc/grpc-js'
import type { Store } from '../../../src/index.js'
import type { MethodDescriptor } from '../../../src/net/rpc/method.js'
import { methodRows } from '../../../src/wire/methods.js'
import { methodDescriptor } from '../../../src/wire/registry.js'
import { RawClient } from '../../support/raw-client.js'
import { longestJobMs } from '../rows/direct-calls.js'

export interface Rpc extends Disposable {
  call<In, Out>(method: MethodDescriptor<In, Out>, fields?: Partial<In>): Promise<Out>
  /** Sends one request on a stream, and yields the responses. */
  stream<In, Out>(method: MethodDescriptor<In, Out>, fields?: Partial<In>): AsyncIterable<Out>
}

/** What a client needs for a server with TLS and authentication. */
export interface Access {
  readonly ca: Buffer
  readonly caFile: string
  readonly name: string
  readonly password: string
  readonly token: string
}

/** The interface lacks a method, so it does not have the job. */
export class NotOffered extends Error {}

export function grpcRpc(endpoint: string, { ca, token }: Partial<Access> = {}): Rpc {
  // An IP address is no valid TLS server name.
  const client = ca
    ? new RawClient(
        endpoint,
        { 'grpc.ssl_target_name_override': 'localhost' },
        credentials.createSsl(ca),
      )
    : new RawClient(endpoint)
  if (token !== undefined) client.metadata.set('token', token)
  return {
    call: (method, fields) => client.call(method, method.request.create(fields), longestJobMs),
    async *stream(method, fields) {
      const stream = client.open(method, client.metadata)
      try {
        stream.send(method.request.create(fields))
        if (method.kind === 'server-stream') stream.end()
        for (let next = 0; await stream.until(() => stream.received.length > next); next++) {
          yield stream.received[next]
        }
        if (stream.ended?.code !== 'OK') throw new Error(stream.ended?.message ?? 'timed out')
      } finally {
        stream.cancel()
      }
    },
    [Symbol.dispose]: () => client.close(),
  }
}

export function jsonRpc(endpoint: string, access?: Access): Rpc {
  const agent = access
    ? new TlsAgent({ keepAlive: true, ca: access.ca })
    : new Agent({ keepAlive: true })
  const headers = access ? { authorization: access.token } : {}
  const post = async (method, fields): Promise<IncomingMessage> => {
    const [route] = methodRows.get(method.path).routes
    const { input } = methodDescriptor(method.path)
    const message = fromBinary(input, method.request.encode(method.request.create(fields)))
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(
        `${access ? 'https' : 'http'}://${endpoint}/v3/${route}`,
        { method: 'POST', agent, headers },
        resolve,
      )
        .on('error', reject)
        .end(toJsonString(input, message))
    })
    if (response.statusCode !== 200) throw new Error(`${route}: ${await text(response)}`)
    return response
  }
  const decode = (method, json) => {
    const { output } = methodDescriptor(method.path)
    const message = fromJson(output, json, { ignoreUnknownFields: true })
    return method.response.decode(Buffer.from(toBinary(output, message)))
  }
  return {
    call: async (method, fields) =>
      decode(method, JSON.parse(await text(await post(method, fields)))),
    async *stream(method, fields) {
      const response = await post(method, fields)
      try {
        for await (const line of createInterface({ input: response })) {
          const { result } = JSON.parse(line)
          if (result === undefined) throw new Error(line)
          yield decode(method, result)
        }
      } finally {
        response.on('error', () => undefined).destroy()
      }
    },
    [Symbol.dispose]: () => agent.destroy(),
  }
}

export function storeRpc(store: Store): Rpc {
  const invoke = ({ path }, fields = {}) => {
    const { embedded } = methodRows.get(path)
    if (embedded === undefined) throw new NotOffered(path)
    const [first, second] = embedded.split('.')
    return second === undefined ? store[first](fields) : store[first][second](fields)
  }
  return {
    call: async (method, fields) => invoke(method, fields),
    async *stream(method, fields) {
      if (method.kind === 'server-stream') return yield* await invoke(method, fields)
      if (fields.createRequest === undefined) return yield await invoke(method, fields)
      const sink = new EventEmitter()
      const responses = on(sink, 'response')
      const watch = store.watch({ send: (response) => sink.emit('response', response) })
      try {
        watch.create(fields.createRequest)
        for await (const [response] of responses) yield response
      } finally {
        watch.close()
      }
    },
    [Symbol.dispose]: () => undefined,
  }
}
