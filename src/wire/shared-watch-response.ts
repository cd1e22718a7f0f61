import type { Codec } from '../base/encoding/bytes.js'
import type { Event } from './event.js'
import { ResponseHeader } from './generated/etcdserverpb-header.js'
import { WatchResponse } from './generated/etcdserverpb-watch.js'
import { messageWriter } from './writer.js'

/** Larger parts are copied directly into the result, bypassing the writer. */
const largeBytes = 8 * 1024

/** The part of a response that is the same for all watches with the same events. */
export class SharedEvents {
  #encodedHeader: Buffer | undefined
  #encodedEvents: Buffer | undefined
  #lastWatchId: bigint | undefined
  #lastResponse: Buffer | undefined

  /** `events` must not be modified afterwards. */
  constructor(
    readonly header: ResponseHeader,
    readonly events: readonly Event[],
    readonly fragment: boolean,
  ) {}

  /** Encodes the response for one watch. Only the ID is re-encoded. */
  encode(watchId: bigint): Buffer {
    // Most streams have one watch, which always has the same id.
    if (this.#lastWatchId === watchId && this.#lastResponse !== undefined) return this.#lastResponse
    const response = this.#lastResponse === undefined ? this.#whole(watchId) : this.#joined(watchId)
    this.#lastWatchId = watchId
    this.#lastResponse = response
    return response
  }

  /** The first response may be the only one, so shared parts are not prepared yet. */
  #whole(watchId: bigint): Buffer {
    const { header, events, fragment } = this
    return WatchResponse.encode(
      WatchResponse.create({ header, watchId, fragment, events: events as Event[] }),
    )
  }

  #joined(watchId: bigint): Buffer {
    this.#encodedHeader ??= encodeHeader(this.header)
    this.#encodedEvents ??= encodeEvents(this.events, this.fragment)
    return join(this.#encodedHeader, watchId, this.#encodedEvents)
  }
}

/** The response of one watch, with events that it may share with others. */
export class SharedWatchResponse implements WatchResponse {
  readonly created = false
  readonly canceled = false
  readonly compactRevision = 0
  readonly cancelReason = ''

  constructor(
    readonly shared: SharedEvents,
    readonly watchId: bigint,
  ) {}

  get header(): ResponseHeader {
    return this.shared.header
  }

  get fragment(): boolean {
    return this.shared.fragment
  }

  /** The message type requires a mutable array, but response events are never modified. */
  get events(): Event[] {
    return this.shared.events as Event[]
  }
}

/**
 * The codec of `WatchResponse`, which is faster for a {@link SharedWatchResponse}. Its bytes may be shared with
 * other responses, so they must not be changed.
 */
export const SharingWatchResponse: Codec<WatchResponse> = {
  name: WatchResponse.name,
  encode: (response) =>
    response instanceof SharedWatchResponse
      ? response.shared.encode(response.watchId)
      : WatchResponse.encode(response),
  decode: (bytes) => WatchResponse.decode(bytes),
}

/** A list of events, or one large event, as fields of a response. */
const eventFields = new WeakMap<readonly Event[] | Event, readonly Buffer[]>()

/** Encodes a response so that its events are in memory once, whatever the IDs and ranges of their watches. */
export function encodeSharedParts(response: WatchResponse): readonly Buffer[] {
  if (!(response instanceof SharedWatchResponse)) return [WatchResponse.encode(response)]
  const { events, watchId } = response
  if (!isLarge(events)) return [response.shared.encode(watchId)]
  const { header, fragment } = response
  const head = WatchResponse.encode(WatchResponse.create({ header, watchId, fragment }))
  return [head, ...fieldsOf(events)]
}

function isLarge(events: readonly Event[]): boolean {
  let bytes = 0
  for (const event of events) {
    bytes += event.encoded.length
    if (bytes > largeBytes) return true
  }
  return false
}

function fieldsOf(events: readonly Event[]): readonly Buffer[] {
  const known = eventFields.get(events)
  if (known !== undefined) return known
  const fields: Buffer[] = []
  let start = 0
  for (const [at, event] of events.entries()) {
    if (event.encoded.length <= largeBytes) continue
    if (start < at) fields.push(encodeEvents(events.slice(start, at), false))
    const own = eventFields.get(event) ?? [encodeEvents([event], false)]
    eventFields.set(event, own)
    fields.push(...own)
    start = at + 1
  }
  if (start < events.length) fields.push(encodeEvents(events.slice(start), false))
  eventFields.set(events, fields)
  return fields
}

function encodeHeader(header: ResponseHeader): Buffer {
  const writer = messageWriter.begin()
  ResponseHeader.write(header, writer)
  writer.message(10, 0)
  return writer.finish()
}

function encodeEvents(events: readonly Event[], fragment: boolean): Buffer {
  return WatchResponse.encode(WatchResponse.create({ fragment, events: events as Event[] }))
}

function join(header: Buffer, watchId: bigint, events: Buffer): Buffer {
  if (header.length + events.length <= largeBytes) {
    const writer = messageWriter.begin()
    writer.raw(events)
    if (watchId !== 0n) writer.id(16, watchId)
    writer.raw(header)
    return writer.finish()
  }
  const writer = messageWriter.begin()
  if (watchId !== 0n) writer.id(16, watchId)
  return Buffer.concat([header, writer.finish(), events])
}
