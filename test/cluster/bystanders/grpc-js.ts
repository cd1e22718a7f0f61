import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import {
  Client,
  type ClientDuplexStream,
  credentials,
  type ServiceError,
  status,
} from '@grpc/grpc-js'
import { methodNamed } from '../../compat/recorded/grpc-calls.js'
import { type Access, leaseTtlSeconds, type StartBystander, serverName } from './bystander.js'

type Stream = ClientDuplexStream<object, object>

interface WatchResponse {
  readonly canceled?: boolean
  readonly events?: readonly { kv: { value?: string; mod_revision: string } }[]
}

/** A plain grpc-js channel with `round_robin`, which has no retry policy. */
export const startGrpcJs: StartBystander = async (access, name, { onEvent, onFailure }) => {
  const client = connect(access)
  const key = btoa(name)
  const { ID } = await call(client, 'Lease.LeaseGrant', { TTL: leaseTtlSeconds })
  let nextRevision = 1
  const stopWatching = keepOpen(client, 'Watch.Watch', onFailure, (stream) => {
    stream.write({ create_request: { key, start_revision: nextRevision } })
    stream.on('data', ({ canceled, events = [] }: WatchResponse) => {
      if (canceled) onFailure('the watch was canceled')
      for (const { kv } of events) {
        nextRevision = Number(kv.mod_revision) + 1
        onEvent(atob(kv.value ?? ''))
      }
    })
  })
  const stopRenewing = keepOpen(client, 'Lease.LeaseKeepAlive', onFailure, (stream) => {
    stream.write({ ID })
    const timer = setInterval(() => stream.write({ ID }), 1000)
    stream.on('status', () => clearInterval(timer))
  })
  return {
    async put(value) {
      const { header } = await call(client, 'KV.Put', { key, value: btoa(value), lease: ID })
      return (header as { member_id: string }).member_id
    },
    async openWatch() {
      const stream = open(client, 'Watch.Watch')
      stream.write({ create_request: { key } })
      const [response] = await once(stream, 'data')
      stream.cancel()
      if (response.canceled) throw new Error(response.cancel_reason)
    },
    async [Symbol.asyncDispose]() {
      stopWatching()
      stopRenewing()
      client.close()
    },
  }
}

function connect({ urls, ca, key, cert }: Access): Client {
  const members = urls.map((url) => new URL(url).host)
  const tls = credentials.createSsl(readFileSync(ca), readFileSync(key), readFileSync(cert))
  return new Client(`ipv4:${members.join(',')}`, tls, {
    ...serverName,
    'grpc.service_config': JSON.stringify({ loadBalancingConfig: [{ round_robin: {} }] }),
  })
}

function call(client: Client, name: string, request: object): Promise<Record<string, unknown>> {
  const { path, requestSerialize, responseDeserialize } = methodNamed(name)
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, (error, ok) =>
      error ? reject(error) : resolve(ok),
    )
  })
}

function open(client: Client, name: string): Stream {
  const { path, requestSerialize, responseDeserialize } = methodNamed(name)
  const stream = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize)
  return stream.on('error', () => {})
}

/**
 * No stream outlives its member, so one that has worked may end with UNAVAILABLE. Any other end
 * is a failure, including "no leader", at which etcd's Go client gives up.
 * @returns the function that closes the stream for good
 */
function keepOpen(
  client: Client,
  name: string,
  onFailure: (error: unknown) => void,
  use: (stream: Stream) => void,
): () => void {
  let stream: Stream
  let isClosed = false
  const reopen = () => {
    let hasWorked = false
    stream = open(client, name)
    stream.on('data', () => {
      hasWorked = true
    })
    stream.on('status', ({ code, details }: ServiceError) => {
      if (isClosed) return
      if (!hasWorked || code !== status.UNAVAILABLE || details.includes('no leader'))
        onFailure(`${name} ended with ${status[code]}: ${details}`)
      setTimeout(() => isClosed || reopen(), 100)
    })
    use(stream)
  }
  reopen()
  return () => {
    isClosed = true
    stream.cancel()
  }
}
