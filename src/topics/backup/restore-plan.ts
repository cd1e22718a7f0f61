import { createHash } from 'node:crypto'
import { emptyBuffer } from '../../base/encoding/bytes.js'
import type { Change } from '../../store/mvcc/index.js'
import { KeyValue } from '../../wire/index.js'
import {
  brokerKey,
  decodeBroker,
  encodeBroker,
  encodeLeader,
  encodeLineage,
  encodeTopic,
  epochsOf,
  folders,
  groupIdOf,
  holdAt,
  idIn,
  leaderKey,
  lineageKey,
  type SavedSpan,
  type Standing,
  substitute,
  type TopicMetadata,
  topicKey,
  withReplicas,
} from '../controller/index.js'
import type { SavedTopics } from './saved-topics.js'

interface InitialMember {
  readonly id: bigint
  readonly name: string
}

/** Only a continuous backup gives the optional fields. */
type RestoredSpan = Pick<SavedSpan, 'firstOffset' | 'endOffset'> & Partial<SavedSpan>

/** How the restore goes into the partitions' lineages. */
export interface Resumption {
  readonly spans: ReadonlyMap<bigint, RestoredSpan> | undefined
  readonly epochId: string
  /** Names the first epoch. Undefined for a new cluster, in which no old copy counts. */
  readonly origin: string | undefined
  /** Which partitions wait for copies on the machines: all, those that already did, or none. */
  readonly holds: 'all' | 'held' | 'none'
  readonly untilMs: number | undefined
  /** Whether the operator has named the source, which then outranks the copies that contradict it. */
  readonly isNamed?: boolean | undefined
}

/**
 * Assigns a backup's partitions to the members of a new cluster. Each member computes the same plan
 * offline, so it knows which records to keep.
 */
export class RestorePlan {
  /** The brokers of each partition, by group ID. */
  readonly replicas = new Map<bigint, readonly bigint[]>()
  /** The metadata updates, all in one revision. */
  readonly changes: Change[] = []
  /** The partitions whose end is still open. */
  readonly held = new Set<bigint>()
  readonly #saved: SavedTopics
  readonly #revision: number

  /** `revision` is the first one after the snapshot. */
  constructor(
    saved: SavedTopics,
    members: readonly InitialMember[],
    revision: number,
    resumption: Resumption,
  ) {
    this.#saved = saved
    this.#revision = revision
    const sorted = members.toSorted((left, right) => (left.id < right.id ? -1 : 1))
    const ids = sorted.map(({ id }) => id)
    const brokers = saved.under(folders.brokers).map((kv) => {
      const successor = sorted.find(({ name }) => name === decodeBroker(kv))?.id
      return [idIn(kv.key), { isForeign: true, successor }] as const
    })
    const lost = new Map(brokers.filter(([id]) => !ids.includes(id)))
    for (const topic of saved.topics()) {
      const placed = topic.partitions.map((replicas, partition) => {
        const before = topic.moves.get(partition) ?? replicas
        return substitute(before, lost, ids, new Set(), topic.id + partition)
      })
      this.#place(withReplicas(topic, new Map(placed.entries())))
    }
    const used = new Set([...this.replicas.values()].flat())
    for (const { id, name } of sorted) {
      const wasBroker = brokers.some(([old, { successor }]) => old === id || successor === id)
      if (wasBroker || used.has(id)) this.#put(brokerKey(id), encodeBroker(name))
    }
    for (const id of lost.keys()) this.#delete(brokerKey(id))
    for (const { key } of saved.under(folders.online)) this.#delete(key)
    for (const [groupId, standing] of saved.standings()) this.#resume(groupId, standing, resumption)
  }

  /**
   * Derives the new cluster's ID from the usual one. A member that was restored with other records,
   * with none, or with another plan gets a different ID, so its peers reject it.
   */
  clusterId(configuredId: bigint, recordsChecksum: Buffer): bigint {
    const hash = createHash('sha256').update(`${configuredId}:`).update(recordsChecksum)
    for (const { keyValue } of this.changes) hash.update(keyValue.encoded)
    return hash.digest().readBigUInt64BE()
  }

  #resume(groupId: bigint, { lineage, placement }: Standing, resumption: Resumption): void {
    const { spans, epochId: id, origin, holds } = resumption
    if (origin === undefined && lineage === undefined) return
    const epochs = epochsOf(lineage, origin ?? '')
    const isHeld = holds === 'all' || (holds === 'held' && lineage?.hold !== undefined)
    // An earlier hold is of an earlier moment.
    const untilMs = lineage?.hold?.untilMs ?? resumption.untilMs
    const { endOffset = 0, lastMs = 0, missing } = spans?.get(groupId) ?? {}
    // After a cut or a hole, the time may not be that of the last batch.
    const isExact = untilMs === undefined && missing === 0 && lastMs > 0
    const hold = {
      ...holdAt(placement),
      untilMs,
      isRestored: true,
      restoredTerm: spans?.get(groupId)?.term,
      restoredOffset: spans?.get(groupId)?.firstOffset,
      ...(resumption.isNamed && { namedEnd: isExact ? { endOffset, lastMs } : undefined }),
    }
    const epoch = { id, offset: endOffset, term: 1 }
    if (isHeld) this.held.add(groupId)
    this.#put(
      lineageKey(groupId),
      encodeLineage(isHeld ? { epochs, hold } : { epochs: [...epochs, epoch] }),
    )
  }

  #place(topic: TopicMetadata): void {
    this.#put(topicKey(topic.name), encodeTopic(topic))
    for (const [partition, replicas] of topic.partitions.entries()) {
      this.replicas.set(groupIdOf(topic.id, partition), replicas)
      // Terms start again. A recorded leader shows that a replica without data has lost it.
      const leader = encodeLeader({ leaderId: replicas[0] ?? 0n, term: 1 })
      this.#put(leaderKey(topic.name, partition), leader)
    }
  }

  #put(key: Buffer, value: Buffer): void {
    const modRevision = this.#revision
    const before = this.#saved.keys.get(key.toString('latin1'))
    const createRevision = before?.createRevision ?? modRevision
    const version = (before?.version ?? 0) + 1
    this.#add(false, KeyValue.of({ key, value, createRevision, modRevision, version, lease: 0n }))
  }

  #delete(key: Buffer): void {
    const value = emptyBuffer
    const tombstone = { key, value, createRevision: 0, modRevision: 0, version: 0, lease: 0n }
    this.#add(true, KeyValue.of(tombstone))
  }

  #add(isDeletion: boolean, keyValue: KeyValue): void {
    this.changes.push({ main: this.#revision, sub: this.changes.length, isDeletion, keyValue })
  }
}
