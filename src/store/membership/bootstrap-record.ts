import { toHexId } from '../../base/ids.js'
import type { LogPosition } from '../../consensus/driver/index.js'
import { PublishMember } from '../../wire/index.js'
import type { Engine } from '../engine/index.js'
import { recordedMember } from '../mvcc/index.js'

/** Identifies one creation of a cluster by the first member that got this record into the log. */
export interface BootstrapRecord {
  readonly memberId: bigint
  /** That member's data directory. It is random, and serves as the ID of the bootstrap. */
  readonly directoryId: bigint
  /** The hash of the restored data that the cluster started from, or 0. */
  readonly restoredHash: number
  /** When `--early-compaction=new-cluster` applies to the cluster. Undefined means never. */
  readonly compactsEarly?: keyof typeof earlyCompactionFormats | undefined
}

export interface RecordedHistory {
  readonly bootstrap: BootstrapRecord | undefined
  readonly ancestry: string
  /** Undefined unless the store was opened with `forceNewCluster`. */
  readonly logEndBeforeForce?: RecordedHistory['logEnd'] | undefined
  /** The data directory of each member that has published one. */
  readonly directories: ReadonlyMap<bigint, bigint>
  readonly revision: number
  /** 0 if it is unknown. */
  readonly lastWriteMs: number
  /** The last local log entry, committed or not. */
  readonly logEnd: LogPosition
}

/** No member has this ID. */
export const bootstrapRecordId = 0n
/** The format is the fourth field, which format 1 lacks. */
const earlyCompactionFormats = { withRetention: 2n, always: 3n }

/**
 * The record is stored as the peer URLs of member 0, because the first URLs that are published for a
 * member are kept. All members therefore agree on it.
 */
export function bootstrapCommand(record: BootstrapRecord): PublishMember {
  const { memberId, directoryId, restoredHash } = record
  const peerUrls = [memberId, directoryId, BigInt(restoredHash)].map(toHexId)
  if (record.compactsEarly) peerUrls.push(toHexId(earlyCompactionFormats[record.compactsEarly]))
  return PublishMember.create({ memberId: bootstrapRecordId, peerUrls })
}

export function recordedBootstrap(engine: Pick<Engine, 'get'>): BootstrapRecord | undefined {
  const fields = recordedMember(engine, bootstrapRecordId)?.peerUrls.map((hex) =>
    BigInt(`0x${hex}`),
  )
  if (fields === undefined) return undefined
  const [memberId = 0n, directoryId = 0n, restoredHash = 0n, format = 1n] = fields
  const compactsEarly = (['withRetention', 'always'] as const).find(
    (each) => earlyCompactionFormats[each] === format,
  )
  return { memberId, directoryId, restoredHash: Number(restoredHash), compactsEarly }
}
