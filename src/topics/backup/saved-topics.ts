import { offsetsFolder } from '../../domain/keys/consumer-offsets.js'
import { isReservedKey, reservedSpan } from '../../domain/keys/reserved-keys.js'
import type { KeyValueState, StateContents } from '../../store/mvcc/index.js'
import { KeyValue, RangeRequest } from '../../wire/index.js'
import {
  decodeTopic,
  folders,
  groupIdOf,
  type Standings,
  standingsIn,
  type TopicMetadata,
} from '../controller/index.js'

const offsetsMarker = Buffer.from(offsetsFolder)

/** The topic metadata in a snapshot, as of its last revision. */
export class SavedTopics {
  /** Keyed by the key's Latin-1 text. */
  readonly keys: ReadonlyMap<string, KeyValue>
  /** The keys that may hold a consumer's offsets, in any namespace. Empty unless read for a restore. */
  readonly consumers: ReadonlyMap<string, KeyValue>

  constructor(keys: ReadonlyMap<string, KeyValue>, consumers: ReadonlyMap<string, KeyValue>) {
    this.keys = keys
    this.consumers = consumers
  }

  /** @throws MetastoreError `data-corrupt` */
  static read(snapshot: StateContents): Promise<SavedTopics> {
    return SavedTopics.#read(snapshot, false)
  }

  /** Also finds the {@link consumers}, which searches every key. @throws MetastoreError `data-corrupt` */
  static readForRestore(snapshot: StateContents): Promise<SavedTopics> {
    return SavedTopics.#read(snapshot, true)
  }

  /** Like {@link read}, for a state whose reserved keys belong to topics. Reads only those keys. */
  static async ofState(state: KeyValueState): Promise<SavedTopics> {
    const { start: key, end: rangeEnd } = reservedSpan
    const { keyValues } = await state.range(RangeRequest.create({ key, rangeEnd }))
    return new SavedTopics(new Map(keyValues.map((each) => [each.byteKey, each])), new Map())
  }

  static async #read(snapshot: StateContents, wantsConsumers: boolean): Promise<SavedTopics> {
    const keys = new Map<string, KeyValue>()
    const consumers = new Map<string, KeyValue>()
    if (snapshot.prefixOwner === 'users') return new SavedTopics(keys, consumers)
    for await (const changes of snapshot.changes()) {
      for (const { keyValue, isDeletion } of changes) {
        const isReserved = isReservedKey(keyValue.key)
        if (!isReserved && !(wantsConsumers && keyValue.key.includes(offsetsMarker))) continue
        const kept = isReserved ? keys : consumers
        const key = keyValue.key.toString('latin1')
        if (isDeletion) kept.delete(key)
        // The copy does not keep the snapshot's page in memory.
        else kept.set(key, KeyValue.decode(Buffer.from(keyValue.encoded)))
      }
    }
    return new SavedTopics(keys, consumers)
  }

  get count(): number {
    return this.under(folders.topics).length
  }

  /** Ordered by ID. */
  topics(): TopicMetadata[] {
    return this.under(folders.topics)
      .map(decodeTopic)
      .sort((left, right) => left.id - right.id)
  }

  /** All partitions, in the order of the records file. */
  groupIds(): bigint[] {
    return this.topics().flatMap(({ id, partitions }) =>
      partitions.map((_, partition) => groupIdOf(id, partition)),
    )
  }

  standings(): Standings {
    return standingsIn(this.keys.values())
  }

  under(folder: string): KeyValue[] {
    return [...this.keys].flatMap(([key, keyValue]) => (key.startsWith(folder) ? [keyValue] : []))
  }
}
