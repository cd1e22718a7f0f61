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

/** The offset of the next record to process, by partition. */
export type Offsets = ReadonlyMap<number, number>

interface LoadedOffsets extends Pick<StoredTopic, 'partitionCount'> {
  readonly offsets: Offsets
}

/** A named consumer's key. The consumer that started last owns it. Calls must not overlap. */
export class StoredOffsets {
  /** The checksum of the record before each offset, as loaded or to be saved. */
  readonly checksums = new Map<number, readonly [offset: number, checksum: number]>()
  readonly #calls: StoreCalls
  readonly #key: Buffer
  readonly #name: string
  readonly #owner = randomUUID()
  #revision = 0
  #isOwner = false

  constructor(
    { calls, keys }: Pick<ClientContext<unknown>, 'calls' | 'keys'>,
    topic: string,
    name: string,
  ) {
    this.#calls = calls
    this.#name = `${offsetsFolder}${topic}/${name}`
    this.#key = keys.encode(this.#name)
  }

  /**
   * Returns undefined if the name is new, and no offsets if they belong to a deleted topic.
   * @throws MetastoreError `value-unreadable`
   */
  async load(topicId: number, signal: CancelSignal): Promise<LoadedOffsets | undefined> {
    const [found] = (await this.#calls.range({ key: this.#key }, { signal })).kvs
    if (found === undefined) return undefined
    const stored = this.#decode(found)
    this.#revision = found.modRevision
    if (stored.topicId !== topicId) return { offsets: new Map() }
    const entries = Object.entries(stored.offsets)
    const offsets = new Map(entries.map(([partition, offset]) => [Number(partition), offset]))
    for (const [partition, offset] of offsets) {
      const known = stored.checksums?.[partition]
      if (known?.[0] === offset) this.checksums.set(partition, known)
    }
    return { offsets, partitionCount: stored.partitionCount }
  }

  /**
   * The first call takes the name over. Offsets that the cluster has cleared are not stored again.
   * @throws MetastoreError `revision-mismatch` if another consumer has taken it since
   */
  async save(topic: StoredTopic, offsets: Offsets): Promise<void> {
    const key = this.#key
    const checksums = [...this.checksums].filter(([each, [offset]]) => offsets.get(each) === offset)
    const stored: StoredValue = {
      ...topic,
      owner: this.#owner,
      offsets: Object.fromEntries(offsets),
      ...(checksums.length > 0 && { checksums: Object.fromEntries(checksums) }),
    }
    const success = [putOp({ key, value: Buffer.from(JSON.stringify(stored)) })]
    const failure = [rangeOp({ key })]
    for (;;) {
      const unchanged = isAtRevision(key, this.#revision)
      const request = { compare: [unchanged], success, failure }
      const { succeeded, header, responses } = await this.#calls.txn(request, { repeatable: true })
      if (succeeded) {
        this.#revision = header?.revision ?? 0
        this.#isOwner = true
        return
      }
      const found = responses[0]?.responseRange?.kvs[0]
      if (this.#isOwner && (found === undefined || this.#isTakeover(found))) {
        const message = `the offsets in ${quote(this.#name)} were deleted or taken over by another consumer`
        throw new MetastoreError('revision-mismatch', message)
      }
      const current = found && parseOffsets(found.value.toString())
      if (this.#isOwner && current?.isDeleted === true && current.topicId === topic.topicId) return
      this.#revision = found?.modRevision ?? 0
    }
  }

  /** Not if it is our own write whose response was lost, or an older one that a restore brought back. */
  #isTakeover(found: KeyValue): boolean {
    return found.modRevision > this.#revision && this.#decode(found).owner !== this.#owner
  }

  #decode({ value }: KeyValue): StoredValue {
    const stored = parseOffsets(value.toString())
    if (stored !== undefined) return stored
    const message = `${quote(this.#name)} does not contain consumer offsets: undo the change that overwrote them, or to start afresh, delete it or use another name`
    throw new MetastoreError('value-unreadable', message)
  }
}
