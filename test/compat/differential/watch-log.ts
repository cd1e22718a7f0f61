import type { WatchResponse } from '../../../src/wire/index.js'
import { type Event, type WatchCreateRequest, WatchRequest } from '../../../src/wire/index.js'
import type { RawStream } from '../../support/raw-client.js'

const patienceMs = 5_000

/** Splits one watch stream into control responses and per-watch events. */
export class WatchLog {
  /** Responses without events (created, canceled, progress), in order. */
  readonly controls: WatchResponse[] = []
  /** Violations of the guarantees that every watch stream must provide. */
  readonly violations: string[] = []
  /** The number of control responses consumed. */
  taken = 0
  #stream: RawStream<WatchRequest, WatchResponse>
  readonly #events = new Map<bigint, Event[]>()
  readonly #unfinishedFragments = new Set<bigint>()
  /** The revision of each watch's last progress notification. */
  readonly #notified = new Map<bigint, number>()
  #wantsNotifications = false
  #read = 0

  constructor(stream: RawStream<WatchRequest, WatchResponse>) {
    this.#stream = stream
  }

  create(createRequest: WatchCreateRequest): void {
    this.#wantsNotifications ||= createRequest.progressNotify
    this.#stream.send(WatchRequest.create({ createRequest }))
  }

  cancel(watchId: bigint): void {
    this.#stream.send(WatchRequest.create({ cancelRequest: { watchId } }))
  }

  requestProgress(): void {
    this.#stream.send(WatchRequest.create({ progressRequest: {} }))
  }

  close(): void {
    this.#stream.cancel()
  }

  /** Continues this log from another stream. */
  goOn(stream: RawStream<WatchRequest, WatchResponse>): void {
    this.#sort()
    this.#stream = stream
    this.#read = 0
  }

  /** Why the stream closed. Undefined while it is open. */
  get failure(): string | undefined {
    const ended = this.#stream.ended
    return ended && `the stream closed: ${ended.code}: ${ended.message}`
  }

  events(watchId: bigint): readonly Event[] {
    this.#sort()
    return this.#events.get(watchId) ?? []
  }

  /** Drops the events of a cancelled watch, because its ID may be reused. */
  forget(watchId: bigint): void {
    this.#events.delete(watchId)
    this.#notified.delete(watchId)
  }

  /** Returns the next control response, or undefined on timeout. */
  async takeControl(): Promise<WatchResponse | undefined> {
    await this.until(() => this.controls.length > this.taken)
    const control = this.controls[this.taken]
    if (control !== undefined) this.taken++
    return control
  }

  /** Waits up to 5 s for the condition, and returns whether it holds. */
  until(condition: () => boolean): Promise<boolean> {
    const look = () => {
      this.#sort()
      return condition()
    }
    return this.#stream.until(look, patienceMs)
  }

  #sort(): void {
    const { received } = this.#stream
    for (; this.#read < received.length; this.#read++) {
      const response = received[this.#read]
      if (response === undefined) continue
      if (response.events.length > 0) this.#keepEvents(response)
      else if (!this.#isNotification(response)) this.controls.push(response)
      else this.#notified.set(response.watchId, response.header?.revision ?? 0)
    }
  }

  /** Only metastore sends these at a compaction, so they are checked but not compared. */
  #isNotification({ watchId, created, canceled }: WatchResponse): boolean {
    return this.#wantsNotifications && watchId !== -1n && !created && !canceled
  }

  #keepEvents(response: WatchResponse): void {
    const { watchId, events } = response
    const before = this.#events.get(watchId) ?? []
    this.#checkOrder(response, before.at(-1))
    this.#events.set(watchId, [...before, ...events])
    if (response.fragment) this.#unfinishedFragments.add(watchId)
    else this.#unfinishedFragments.delete(watchId)
  }

  #checkOrder({ watchId, events, header }: WatchResponse, previous: Event | undefined): void {
    const revisions = events.map(({ kv }) => kv.modRevision)
    const first = revisions[0] ?? 0
    const last = revisions.at(-1) ?? 0
    const report = (text: string) => this.violations.push(`watch ${watchId}: ${text}`)
    if (revisions.some((revision, index) => revision < (revisions[index - 1] ?? 0))) {
      report(`events out of order: ${revisions.join(' ')}`)
    }
    const earlier = previous?.kv.modRevision ?? 0
    const splitAllowed = this.#unfinishedFragments.has(watchId)
    if (first < earlier || (first === earlier && !splitAllowed)) {
      report(`revision ${first} came after ${earlier} in another response`)
    }
    const notified = this.#notified.get(watchId) ?? 0
    if (first <= notified) report(`revision ${first} came after progress to ${notified}`)
    if ((header?.revision ?? 0) < last) {
      report(`header revision ${header?.revision} with an event of revision ${last}`)
    }
  }
}
