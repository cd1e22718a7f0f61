import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { program } from '../../../base/caller.js'
import { reservedSpan } from '../../../domain/keys/reserved-keys.js'
import type { ReplicatedStore } from '../../../store/index.js'
import type { KeyValue } from '../../../wire/index.js'
import { decodeLineage, type Lineage, lineageKey, type Placement } from './lineage.js'
import { rangeMetadata } from './metadata-reads.js'
import {
  brokerKey,
  decodeBroker,
  decodeLeader,
  decodeTopic,
  folders,
  groupIdOf,
  hostsOf,
  leaderKey,
} from './metadata-schema.js'

/** What one copy of the metadata says about a partition. */
export interface Standing {
  readonly topic: string
  readonly placement: Placement
  /** Undefined until its first recovery. */
  readonly lineage: Lineage | undefined
  /** When the lineage was last written, or 0. */
  readonly modRevision: number
}

/** Keyed by group ID. */
export type Standings = ReadonlyMap<bigint, Standing>

export function standingsIn(metadata: Iterable<KeyValue>): Standings {
  const keys = new Map([...metadata].map((each) => [each.key.toString('latin1'), each]))
  const read = <T>(key: Buffer, decode: (found: KeyValue) => T): T | undefined => {
    const found = keys.get(key.toString('latin1'))
    return found && decode(found)
  }
  const standings = new Map<bigint, Standing>()
  for (const [key, stored] of keys) {
    if (!key.startsWith(folders.topics)) continue
    const topic = decodeTopic(stored)
    for (const [partition, replicas] of topic.partitions.entries()) {
      const groupId = groupIdOf(topic.id, partition)
      const record = read(lineageKey(groupId), (found) => found)
      const lineage = record && lineageIn(record)
      const placement = lineage?.hold ?? {
        replicas,
        hosts: hostsOf(topic, partition).map((id) => ({
          id,
          name: read(brokerKey(id), decodeBroker) ?? '',
        })),
        term: read(leaderKey(topic.name, partition), decodeLeader)?.term ?? 0,
        revision: topic.modRevision,
      }
      standings.set(groupId, {
        topic: topic.name,
        placement,
        lineage,
        modRevision: record?.modRevision ?? 0,
      })
    }
  }
  return standings
}

function lineageIn({ value, modRevision }: KeyValue): Lineage | undefined {
  const lineage = decodeLineage(value)
  return lineage?.hold ? { ...lineage, hold: { id: modRevision, ...lineage.hold } } : lineage
}

/** Reads what this member has applied. */
export async function readStandings(
  store: ReplicatedStore,
  signal?: CancelSignal,
): Promise<Standings> {
  const request = { key: reservedSpan.start, rangeEnd: reservedSpan.end, serializable: true }
  return standingsIn(
    (await rangeMetadata(store, request, { ...(signal && { signal }), caller: program })).kvs,
  )
}
