import { randomUUID } from 'node:crypto'
import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { quote } from '../../base/encoding/quoting.js'
import { MetastoreError } from '../../base/errors/errors.js'
import {
  offsetsFolder,
  parseOffsets,
  type StoredTopic,
  type StoredValue,
} from '../../domain/keys/consumer-offsets.js'
import { isAtRevision, type KeyValue, putOp, rangeOp } from '../../wire/index.js'
import type { StoreCalls } from '../concurrency/index.js'
import type { ClientContext } from '../context.js'
import { hasMovedBack, type Position } from './position.js'
import { TopicCalls } from './topic-calls.js'

/** The next record to process, by partition. */
export type Positions = ReadonlyMap<number, Position>

interface LoadedOffsets extends Pick<StoredTopic, 'partitionCount'> {
  readonly positions: Positions
  /** By partition, the offset from which a restore has set the stored one back. */
  readonly setBackFrom: ReadonlyMap<number, number>
}

/** Gets a partition's position in the key, or undefined if the key no longer has one. */
type MovedBackListener = (partition: number, position: Position | undefined) => void

/** A named consumer's key. The consumer that started last owns it. Calls must not overlap. */
export class StoredOffsets {
  readonly #calls: StoreCalls
  readonly #topics: TopicCalls
  readonly #topic: string
  readonly #key: Buffer
  readonly #name: string
  readonly #onMovedBack: MovedBackListener
  readonly #owner = randomUUID()
  /** Unless a restore intervenes, the key has these positions or later ones. */
  #known = new Map<number, Position>()
  /** Marks the positions of the last confirmed write, and those sent or followed since. Any other is older. */
  #expected = new Set<string>()
  #revision = 0
  #isOwner = false

  /** @param onMovedBack must apply the change to the positions that {@link save} was given */
  constructor(
    { calls, keys, connection }: Pick<ClientContext<unknown>, 'calls' | 'keys' | 'connection'>,
    topic: string,
    name: string,
    onMovedBack: MovedBackListener,
  ) {
    this.#calls = calls
    this.#topics = new TopicCalls(connection.rpc)
    this.#topic = topic
    this.#name = `${offsetsFolder}${topic}/${name}`
    this.#key = keys.encode(this.#name)
    this.#onMovedBack = onMovedBack
  }

  positionOf(partition: number): Position | undefined {
    return this.#known.get(partition)
  }

  /**
   * Returns undefined if the name is new, and no offsets if they belong to a deleted topic.
   * @throws MetastoreError `value-unreadable`
   */
  async load(topicId: number, signal: CancelSignal): Promise<LoadedOffsets | undefined> {
    const found = await this.#read(signal)
    if (found === undefined) return undefined
    const stored = this.#decode(found)
    this.#revision = found.modRevision
    if (stored.topicId !== topicId) return { positions: new Map(), setBackFrom: new Map() }
    this.#known = positionsIn(stored)
    // A restore lowers the offset, and leaves the one beside the checksum.
    const setBack = [...this.#known].flatMap(([partition, { offset }]) => {
      const from = stored.checksums?.[partition]?.[0] ?? 0
      return from > offset ? [[partition, from] as const] : []
    })
    const { partitionCount } = stored
    return { positions: new Map(this.#known), setBackFrom: new Map(setBack), partitionCount }
  }

  /**
   * Reports the offsets that have moved back.
   * @throws MetastoreError `revision-mismatch` if the key is gone
   */
  async check(topic: StoredTopic, signal: CancelSignal): Promise<void> {
    const found = await this.#read(signal)
    if (found === undefined) throw this.#lostError()
    if (!this.#isTakeover(found)) this.#followBack(topic, found)
  }

  /**
   * The first call takes the name over. Offsets that the cluster has cleared are not stored again,
   * and those that have moved back are reported instead of overwritten.
   * @throws MetastoreError `revision-mismatch` if another consumer has taken it since, or
   * `topic-not-found` if a restore has brought back an earlier topic and its offsets
   */
  async save(topic: StoredTopic, positions: Positions): Promise<void> {
    const key = this.#key
    const failure = [rangeOp({ key })]
    for (;;) {
      const sent = new Map(positions)
      // The write may apply although it fails.
      this.#expect(sent)
      // `snapshot restore` can reuse revisions, so the comparison may hold for another value.
      const success = [putOp({ key, value: this.#encode(topic, sent), prevKv: true })]
      const request = { compare: [isAtRevision(key, this.#revision)], success, failure }
      const response = await this.#calls.txn(request, { repeatable: true })
      const { succeeded, header, responses = [] } = response
      if (succeeded) {
        this.#revision = header?.revision ?? 0
        const hasMoved = this.#followBack(topic, responses[0]?.responsePut?.prevKv)
        this.#isOwner = true
        this.#expected = new Set()
        this.#expect(sent)
        if (hasMoved) continue
        this.#known = sent
        return
      }
      const found = responses[0]?.responseRange?.kvs[0]
      if (this.#isOwner && (found === undefined || this.#isTakeover(found))) throw this.#lostError()
      const current = found && parseOffsets(found.value.toString())
      if (this.#isOwner && current?.isDeleted === true && current.topicId === topic.topicId) return
      if (current !== undefined && current.topicId !== topic.topicId)
        await this.#topics.describe(this.#topic, undefined, topic.topicId)
      this.#followBack(topic, found)
      this.#revision = found?.modRevision ?? 0
    }
  }

  #expect(sent: Positions): void {
    for (const [partition, position] of sent) {
      this.#expected.add(markOf(partition, position))
      if (hasMovedBack(this.#known.get(partition), position)) this.#known.set(partition, position)
    }
  }

  /** A position from before a rewind is older than the known one, although its offset may not be lower. */
  #isOlder(partition: number, position: Position | undefined): boolean {
    if (hasMovedBack(this.#known.get(partition), position)) return true
    // Until the takeover, the predecessor may still advance.
    if (!this.#isOwner || position === undefined) return false
    return !this.#expected.has(markOf(partition, position))
  }

  /** Returns whether any position has moved back to an older one. */
  #followBack({ topicId }: StoredTopic, found: KeyValue | undefined): boolean {
    const stored = found && parseOffsets(found.value.toString())
    if (stored === undefined || (stored.topicId === topicId && stored.isDeleted)) return false
    // A value from before the topic was re-created has none of its offsets.
    const positions: Positions = stored.topicId === topicId ? positionsIn(stored) : new Map()
    const moved = [...this.#known.keys()].filter((each) => this.#isOlder(each, positions.get(each)))
    for (const partition of moved) {
      const position = positions.get(partition)
      if (position === undefined) this.#known.delete(partition)
      else {
        this.#known.set(partition, position)
        this.#expected.add(markOf(partition, position))
      }
      this.#onMovedBack(partition, position)
    }
    return moved.length > 0
  }

  /** Not if it is our own write whose response was lost, or an older one that a restore brought back. */
  #isTakeover(found: KeyValue): boolean {
    return found.modRevision > this.#revision && this.#decode(found).owner !== this.#owner
  }

  #lostError(): MetastoreError {
    const message = `the offsets in ${quote(this.#name)} were deleted or taken over by another consumer`
    return new MetastoreError('revision-mismatch', message)
  }

  async #read(signal: CancelSignal): Promise<KeyValue | undefined> {
    return (await this.#calls.range({ key: this.#key }, { signal })).kvs[0]
  }

  #encode(topic: StoredTopic, positions: Positions): Buffer {
    const byPartition = <T>(fieldOf: (position: Position) => T | undefined) => {
      const fields = [...positions].map(([partition, each]) => [partition, fieldOf(each)] as const)
      const known = fields.filter((entry): entry is [number, T] => entry[1] !== undefined)
      return known.length > 0 ? Object.fromEntries(known) : undefined
    }
    const stored: StoredValue = {
      ...topic,
      owner: this.#owner,
      offsets: byPartition(({ offset }) => offset) ?? {},
      checksums: byPartition(({ offset, checksum }) =>
        checksum === undefined ? undefined : ([offset, checksum] as const),
      ),
      epochs: byPartition(epochIdOf),
    }
    return Buffer.from(JSON.stringify(stored))
  }

  #decode({ value }: KeyValue): StoredValue {
    const stored = parseOffsets(value.toString())
    if (stored !== undefined) return stored
    const message = `${quote(this.#name)} does not contain consumer offsets: undo the change that overwrote them, or to start afresh, delete it or use another name`
    throw new MetastoreError('value-unreadable', message)
  }
}

/** The epoch of the record before a position. */
function epochIdOf({ offset, epochs }: Position): string | undefined {
  return epochs.findLast((it) => it.offset < offset)?.id
}

/** Identifies a position by all that the key stores of it. */
function markOf(partition: number, position: Position): string {
  return JSON.stringify([partition, position.offset, position.checksum, epochIdOf(position)])
}

function positionsIn({ offsets, checksums, epochs }: StoredValue): Map<number, Position> {
  const positions = Object.entries(offsets).map(([partition, offset]) => {
    const checked = checksums?.[partition]
    const id = epochs?.[partition]
    const checksum = checked?.[0] === offset ? checked[1] : undefined
    const known = typeof id === 'string' ? [{ id, offset: 0 }] : []
    return [Number(partition), { offset, checksum, epochs: known }] as const
  })
  return new Map(positions)
}
