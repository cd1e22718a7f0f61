import type { ByteString } from '../../base/encoding/byte-string.js'
import { abridge, maxQuotedBytes } from '../../base/encoding/quoting.js'
import type { Clock } from '../../base/time/clock.js'
import type { CallContext, Peer } from '../../net/rpc/call-context.js'
import { inProcessPeer } from '../../net/rpc/in-process-peer.js'
import type { Interceptor, MethodInterceptor, StreamObserver } from '../../net/rpc/interceptor.js'
import { KeysService, KvService, WatchService } from '../../wire/generated/services.js'
import type {
  Activity,
  ImportKeysRequest,
  TxnRequest,
  WatchRequest,
  WatchResponse,
} from '../../wire/index.js'
import { methodRows } from '../../wire/methods.js'
import {
  type ActivityLog,
  type Client,
  Meter,
  maxPrefixBytes,
  type Watches,
} from '../activity/index.js'
import { connectionCaller } from './origin.js'
import { type WriteTest, writeTests } from './write-detection.js'

/** The keys that a request concerns. */
interface Keys {
  readonly key?: Buffer | undefined
  readonly rangeEnd?: Buffer | undefined
}

const noKey = Buffer.alloc(0)

/**
 * Counts every request in `log`, except those that ask for the counts. It takes a unary request's
 * start from `callCosts`.
 */
export function clientAccounting(log: ActivityLog, clock: Clock): Interceptor {
  return ({ path, kind }): MethodInterceptor | undefined => {
    const cost = methodRows.get(path)?.cost
    if (cost === 'uncounted') return undefined
    if (path === WatchService.watch.path) {
      return { observeStream: (context) => new WatchObserver(log, context) }
    }
    const keysOf = keysFinder(path)
    const isTimed = cost !== 'waits'
    const isWrite = writeTests.get(path)
    if (kind !== 'unary') {
      return {
        observeStream: (context) => observe(log, context, keysOf, isWrite, isTimed && clock),
      }
    }
    return {
      onEnd(context, _status, response, request) {
        const { receivedBytes, sentBytes, timing } = context
        const { key = noKey, rangeEnd } = keysOf(request)
        const length = sharedLength(key, rangeEnd)
        const bytes = receivedBytes + sentBytes
        const { activity } = log.current.folderOf(clientOf(context), key, length, bytes)
        activity.requests++
        activity.receivedBytes += receivedBytes
        activity.sentBytes += sentBytes
        if (response !== undefined && isWrite?.(response)) countWrite(activity, receivedBytes)
        if (isTimed && timing) activity.timeMicros += (clock.nowMs() - timing.startedMs) * 1000
      },
    }
  }
}

function keysFinder(path: string): (request: unknown) => Keys {
  if (path === KvService.txn.path) return (request) => keysOfTxn(request as TxnRequest)
  if (path === KeysService.import.path)
    return (request) => (request as ImportKeysRequest).changes[0] ?? {}
  if (path.startsWith('/etcdserverpb.KV/')) return (request) => request as Keys
  return (request) => {
    const { key, rangeEnd, prefix, name, leader } = request as Keys & {
      prefix?: unknown
      name?: unknown
      leader?: Keys
    }
    if (Buffer.isBuffer(key)) return { key, rangeEnd }
    if (Buffer.isBuffer(prefix)) return { key: prefix }
    // The keys of a lock or an election are in a folder with its name.
    if (Buffer.isBuffer(name)) return { key: Buffer.concat([name, Buffer.from('/')]) }
    return { key: leader?.key }
  }
}

/** A transaction counts under its first operation, or else its first comparison. */
function keysOfTxn({ success, failure, compare }: TxnRequest): Keys {
  const first = success[0] ?? failure[0]
  if (first?.requestTxn !== undefined) return keysOfTxn(first.requestTxn)
  return first?.requestPut ?? first?.requestRange ?? first?.requestDeleteRange ?? compare[0] ?? {}
}

/** The length of the prefix that all keys of the range share. */
function sharedLength(key: Buffer, rangeEnd: Buffer | undefined): number {
  if (rangeEnd === undefined || rangeEnd.length === 0) return key.length
  const end = Math.min(key.length, maxPrefixBytes)
  let at = 0
  while (at < end && key[at] === rangeEnd[at]) at++
  const endsPrefix = at < end && rangeEnd.length === at + 1 && rangeEnd[at] === (key[at] ?? 0) + 1
  return endsPrefix ? at + 1 : at
}

function prefixOf({ key = noKey, rangeEnd }: Keys): ByteString {
  const shared = key.toString('latin1', 0, Math.min(sharedLength(key, rangeEnd), maxPrefixBytes))
  const lastSlash = shared.lastIndexOf('/')
  return lastSlash > 0 ? shared.slice(0, lastSlash + 1) : shared
}

/** The client of each connection's latest request. */
const lastClients = new WeakMap<Peer, { user: string | undefined; client: Client }>()

function clientOf({ peer, caller: { user } }: CallContext): Client {
  const last = lastClients.get(peer)
  if (last !== undefined && last.user === user) return last.client
  const client = identify(peer, user)
  lastClients.set(peer, { user, client })
  return client
}

function identify(peer: Peer, user: string | undefined): Client {
  const { certificateName, address: host } = connectionCaller(peer)
  const address = host === undefined || peer === inProcessPeer ? '' : peer.address
  const client = (kind: Client['kind'], fullName: string, host?: Client): Client => {
    const name = abridge(fullName, maxQuotedBytes)
    return { id: `${kind} ${name}`, kind, name, address, host }
  }
  if (peer === inProcessPeer) return client('embedded', 'program')
  if (user !== undefined) return client('user', user)
  if (certificateName !== undefined) return client('certificate', certificateName)
  if (host === undefined) return client('address', 'unix')
  return client('connection', address, client('address', host))
}

/** Counts a stream under the prefix of its first request, and its duration if given a clock. */
function observe(
  log: ActivityLog,
  context: CallContext,
  keysOf: (request: unknown) => Keys,
  isWrite: WriteTest | undefined,
  clock: Clock | false,
): StreamObserver {
  let meter: Meter | undefined
  /** The size of the latest request, until it has counted as a write. */
  let pendingBytes = 0
  if (clock) {
    const startedMs = clock.nowMs()
    context.onEnd(() => {
      if (meter) meter.counters(0).timeMicros += (clock.nowMs() - startedMs) * 1000
    })
  }
  return {
    received(request, bytes) {
      meter ??= new Meter(log, clientOf(context), prefixOf(keysOf(request)))
      countRequest(meter, bytes)
      pendingBytes = bytes
    },
    sent(response, bytes) {
      if (meter === undefined) return
      const activity = meter.counters(bytes)
      activity.sentBytes += bytes
      if (pendingBytes === 0 || !isWrite?.(response)) return
      countWrite(activity, pendingBytes)
      pendingBytes = 0
    },
  }
}

function countRequest(meter: Meter, bytes: number): void {
  const activity = meter.counters(bytes)
  activity.requests++
  activity.receivedBytes += bytes
}

function countWrite(activity: Activity, bytes: number): void {
  activity.writes++
  activity.writtenBytes += bytes
}

/** Follows the watches of a stream, and counts the events of each under its own prefix. */
class WatchObserver implements StreamObserver, Watches {
  readonly client: Client
  readonly #log: ActivityLog
  /** For messages that belong to no watch. */
  readonly #stream: Meter
  /** Create requests without a response yet. Responses come in the same order. */
  readonly #requested: Meter[] = []
  readonly #open = new Map<bigint, Meter>()
  /** Most streams have one watch, and comparing its ID is faster than hashing it. */
  #lastId: bigint | undefined
  #last: Meter

  constructor(log: ActivityLog, context: CallContext) {
    this.client = clientOf(context)
    this.#log = log
    this.#stream = new Meter(log, this.client, '')
    this.#last = this.#stream
    log.watchStreams.add(this)
    context.onEnd(() => log.watchStreams.delete(this))
  }

  *prefixes(): Iterable<ByteString> {
    for (const { prefix } of this.#open.values()) yield prefix
  }

  received(request: unknown, bytes: number): void {
    const { createRequest, cancelRequest } = request as WatchRequest
    const created = createRequest && new Meter(this.#log, this.client, prefixOf(createRequest))
    if (created) this.#requested.push(created)
    const canceled = cancelRequest && this.#open.get(cancelRequest.watchId)
    countRequest(created ?? canceled ?? this.#stream, bytes)
  }

  sent(response: unknown, bytes: number): void {
    const { watchId, created, canceled } = response as WatchResponse
    if (created) {
      this.#last = this.#requested.shift() ?? this.#stream
      if (!canceled) this.#open.set(watchId, this.#last)
    } else if (watchId !== this.#lastId) this.#last = this.#open.get(watchId) ?? this.#stream
    if (canceled && !created) this.#open.delete(watchId)
    this.#lastId = canceled ? undefined : watchId
    this.#last.counters(bytes).sentBytes += bytes
  }
}
