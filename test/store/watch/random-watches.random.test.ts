import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type Event, EventType, type WatchResponse } from '../../../src/wire/index.js'
import { cases } from '../../support/effort.js'
import { settled } from '../../support/fake-clock.js'
import { describeEvent, RecordingSink } from '../../support/recording-sink.js'
import { watchRequest } from '../../support/requests.js'
import type { Change, ModelHistory } from './model-history.js'
import { WatchSetup } from './watch-setup.js'

const keys = ['a', 'b', 'c', 'd'] as const
const key = fc.constantFrom(...keys)
const value = fc.oneof(fc.constantFrom('1', '2', '3'), fc.constant('x'.repeat(120)))
const change: fc.Arbitrary<Change> = fc.oneof(
  { weight: 3, arbitrary: fc.record({ put: key, value }) },
  { weight: 1, arbitrary: fc.record({ delete: key }) },
)
/** As in a transaction, no key is changed twice. */
const changes = fc.uniqueArray(change, {
  minLength: 1,
  maxLength: 4,
  selector: (each) => ('put' in each ? each.put : each.delete),
})

const options = fc.record({
  key,
  rangeEnd: fc.constantFrom('', '', '\0', 'e'),
  prevKv: fc.boolean(),
  fragment: fc.boolean(),
  filters: fc.constantFrom<readonly number[]>([], [], [0], [1]),
})

function kind<Kind extends string, Fields extends object>(
  name: Kind,
  fields: { [Name in keyof Fields]: fc.Arbitrary<Fields[Name]> },
) {
  return fc.record({ ...fields, kind: fc.constant(name), client: fc.nat(2) }) as fc.Arbitrary<
    Fields & { readonly kind: Kind; readonly client: number }
  >
}

const startOffset = fc.option(fc.integer({ min: -12, max: 3 }), { nil: undefined })
const room = fc.nat(4)

/** A store change, a client request, or a change in the client's read speed. */
const step = fc.oneof(
  { weight: 12, arbitrary: kind('change', { changes }) },
  { weight: 1, arbitrary: kind('compact', { back: fc.nat(30) }) },
  { weight: 4, arbitrary: kind('create', { options, startOffset }) },
  { weight: 1, arbitrary: kind('cancel', { pick: fc.nat(50) }) },
  { weight: 2, arbitrary: kind('fill', { room }) },
  { weight: 3, arbitrary: kind('drain', { room }) },
  { weight: 2, arbitrary: kind('progress', {}) },
  { weight: 1, arbitrary: kind('hold', {}) },
  { weight: 1, arbitrary: kind('release', {}) },
  { weight: 4, arbitrary: kind('settle', {}) },
  { weight: 1, arbitrary: kind('snapshot', { changes }) },
)

type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never

interface WatchOptions {
  readonly key: string
  readonly rangeEnd: string
  readonly prevKv: boolean
  readonly fragment: boolean
  readonly filters: readonly number[]
}

/** The expected events of a watch. */
class ModelWatch {
  /** The number of responses on the stream when the watch was cancelled. */
  cancelledAt: number | undefined

  constructor(
    readonly id: bigint,
    private readonly createdAt: number,
    private readonly firstRevision: number,
    private readonly options: WatchOptions,
  ) {}

  /** `responses`: all responses of its stream. */
  check(responses: readonly WatchResponse[], history: ModelHistory): void {
    if (this.id === -1n) return
    const created = responses[this.createdAt]
    expect([created?.created, created?.canceled]).toEqual([true, false])
    const until = this.cancelledAt ?? responses.length
    const own = responses
      .slice(this.createdAt + 1, until)
      .filter(({ watchId }) => watchId === this.id)
    const compaction = own.find(({ compactRevision }) => compactRevision !== 0)
    const whole = joinFragments(own.filter(({ events }) => events.length > 0))
    const seen = whole.flat()
    const expected = this.expected(history)

    this.checkPrevious(seen, history)
    this.checkWhole(whole)
    this.checkProgress(responses.slice(0, until), expected)
    const seenTexts = seen.map(textOf)
    if (compaction !== undefined) {
      expect(own.at(-1)?.compactRevision).not.toBe(0)
      const missed = expected[seen.length]
      expect(expected.slice(0, seen.length).map(textOf)).toEqual(seenTexts)
      if (missed !== undefined && seen.length > 0) {
        expect(seen.at(-1)?.kv.modRevision).toBeLessThan(compaction.compactRevision)
      }
    } else if (this.cancelledAt !== undefined) {
      expect(expected.slice(0, seen.length).map(textOf)).toEqual(seenTexts)
    } else {
      expect(seenTexts).toEqual(expected.map(textOf))
    }
  }

  private expected(history: ModelHistory): Event[] {
    return history.batches
      .filter(({ revision }) => revision >= this.firstRevision)
      .flatMap(({ events }) => events.filter((event) => this.matches(event)))
  }

  private matches({ type, kv }: Event): boolean {
    const { key, rangeEnd, filters } = this.options
    if (filters.includes(type)) return false
    if (rangeEnd === '') return kv.byteKey === key
    return key <= kv.byteKey && (rangeEnd === '\0' || kv.byteKey < rangeEnd)
  }

  /** `prevKv` must be correct, and may be absent only if unrequested, nonexistent or compacted. */
  private checkPrevious(seen: readonly Event[], history: ModelHistory): void {
    const original = new Map(
      history.batches.flatMap(({ events }) => events.map((event) => [textOf(event), event])),
    )
    for (const event of seen) {
      const previous = original.get(textOf(event))?.prevKv
      const mayLack = event.kv.modRevision - 1 < history.compactedRevision
      if (!this.options.prevKv) expect(event.prevKv).toBeUndefined()
      else if (event.prevKv !== undefined || !mayLack) {
        expect(event.prevKv?.encoded).toEqual(previous?.encoded)
      }
    }
  }

  /** Checks that no revision is split across responses. */
  private checkWhole(whole: readonly (readonly Event[])[]): void {
    const revisions = whole.flatMap((events) => [
      ...new Set(events.map(({ kv }) => kv.modRevision)),
    ])
    expect(new Set(revisions).size).toBe(revisions.length)
  }

  /** A progress notification must follow all events up to its revision. */
  private checkProgress(responses: readonly WatchResponse[], expected: readonly Event[]): void {
    for (const [index, { watchId, header, created }] of responses.entries()) {
      if (watchId !== -1n || created || index < this.createdAt) continue
      const sent = responses
        .slice(this.createdAt, index)
        .filter((response) => response.watchId === this.id)
        .flatMap(({ events }) => events)
      const due = expected.filter(({ kv }) => kv.modRevision <= (header?.revision ?? 0))
      expect(sent.length).toBe(due.length)
    }
  }
}

function textOf(event: Event): string {
  const { createRevision, version } = event.kv
  const isPut = event.type === EventType.PUT
  return `${describeEvent(event.withoutPrevious())} ${isPut ? `${createRevision} ${version}` : ''}`
}

function joinFragments(responses: readonly WatchResponse[]): Event[][] {
  const whole: Event[][] = []
  let open: Event[] | undefined
  for (const { events, fragment } of responses) {
    if (open === undefined) whole.push([...events])
    else whole.at(-1)?.push(...events)
    open = fragment ? whole.at(-1) : undefined
  }
  expect(open).toBeUndefined()
  return whole
}

/** A stream whose client sometimes reads too slowly, and the watches that it has created. */
class Client {
  readonly sink = new RecordingSink()
  readonly watches: ModelWatch[] = []
  readonly stream

  constructor(private readonly setup: WatchSetup) {
    this.stream = setup.hub.open(this.sink)
  }

  create(options: WatchOptions, startOffset: number | undefined): void {
    const { revision } = this.setup.history
    const startRevision = startOffset === undefined ? 0 : Math.max(1, revision + startOffset)
    const firstRevision = startRevision === 0 ? revision + 1 : startRevision
    const createdAt = this.sink.responses.length
    this.stream.create(watchRequest({ ...options, startRevision, filters: [...options.filters] }))
    const id = this.sink.responses[createdAt]?.watchId ?? -1n
    this.watches.push(new ModelWatch(id, createdAt, firstRevision, options))
  }

  cancel(pick: number): void {
    const watch = this.watches[pick % Math.max(1, this.watches.length)]
    if (watch === undefined) return
    watch.cancelledAt ??= this.sink.responses.length
    this.stream.cancel(watch.id)
  }

  drain(room: number): void {
    this.sink.makeRoom(room)
    this.stream.drained()
  }

  check(): void {
    const { history } = this.setup
    for (const watch of this.watches) watch.check(this.sink.responses, history)
    expect(this.sink.sentWhileFull).toEqual([])
  }
}

class Run {
  private readonly setup: WatchSetup
  private readonly clients: readonly Client[]

  /** With a small `costPerTurn`, the next steps are taken while events are still being sent. */
  constructor(costPerTurn: number) {
    this.setup = new WatchSetup({ fragmentBytes: 300, responseBytes: 700, costPerTurn })
    this.clients = [0, 1, 2].map(() => new Client(this.setup))
  }

  async take(step: Step): Promise<void> {
    const { setup } = this
    const { history } = setup
    const client = this.clients[step.client % this.clients.length] as Client
    if (step.kind === 'change') setup.change(...step.changes)
    if (step.kind === 'compact') {
      const revision = history.revision - step.back
      if (revision > history.compactedRevision) history.compact(revision)
    }
    if (step.kind === 'create') client.create(step.options, step.startOffset)
    if (step.kind === 'cancel') client.cancel(step.pick)
    if (step.kind === 'fill') client.sink.makeRoom(step.room)
    if (step.kind === 'drain') client.drain(step.room)
    if (step.kind === 'progress') client.stream.requestProgress()
    if (step.kind === 'hold') history.hold()
    if (step.kind === 'release') history.release()
    if (step.kind === 'settle') await settled()
    if (step.kind === 'snapshot') {
      for (const change of step.changes) history.change(change)
      setup.hub.restored()
    }
  }

  async finish(): Promise<void> {
    this.setup.history.release()
    for (const client of this.clients) client.drain(Number.POSITIVE_INFINITY)
    await settled()
    expect(this.setup.hub.unsyncedCount).toBe(0)
    for (const client of this.clients) client.check()
    for (const client of this.clients) client.stream.close()
    expect(this.setup.hub.watcherCount).toBe(0)
    expect(this.setup.clock.timerCount).toBe(0)
  }
}

test.each([1, 3, 512])(
  'each watch receives exactly its events, once and in order, after random steps (%d per turn)',
  async (costPerTurn) => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 120, size: 'max' }), async (steps) => {
        const run = new Run(costPerTurn)
        for (const step of steps) await run.take(step)
        await run.finish()
      }),
      { numRuns: cases(100) },
    )
  },
)
