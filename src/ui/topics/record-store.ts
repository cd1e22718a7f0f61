import { type Bytes, fromBase64 } from '../base/bytes.js'
import type { Server } from '../base/server.js'

export interface TopicRecord {
  readonly offset: number
  readonly value: Bytes
}

/** A partition's latest records, newest first. */
interface PartitionRecords {
  readonly records: readonly TopicRecord[]
  /** The number of retained records. */
  readonly total: number
}

interface ReadResponse {
  readonly records?: readonly string[]
  readonly next_offset?: string
  readonly end_offset?: string
  readonly first_offset?: string
}

/** The limits of one view, which its partitions share equally. */
const maxRecords = 100
const maxBytes = 3 * 1024 * 1024
export const maxPartitions = 20

export interface RecordQuery {
  readonly topic: string
  readonly partition: number
  /** The number of partitions in the view. */
  readonly sharedBy: number
}

export async function readLatestRecords(
  server: Server,
  { topic, partition, sharedBy }: RecordQuery,
): Promise<PartitionRecords> {
  const read = (offset: number, count: number) =>
    server.call<ReadResponse>('metastore/topics/read', {
      topic,
      partition,
      offset,
      max_records: count,
      max_bytes: Math.floor(maxBytes / sharedBy),
      earliest: true,
    })
  const wanted = Math.floor(maxRecords / sharedBy)
  const { first_offset = 0, end_offset = 0 } = await read(0, 1)
  const end = Number(end_offset)
  const total = end - Number(first_offset)
  // Reads go forward, so the byte limit would drop the newest records. Halve the window until it
  // fits; a single record always does.
  for (let count = Math.min(wanted, total); count > 0; count = Math.floor(count / 2)) {
    const { records = [], next_offset = 0 } = await read(end - count, count)
    const next = Number(next_offset)
    if (next < end) continue
    const newestFirst = records.toReversed()
    return {
      records: newestFirst.map((value, at) => ({
        offset: next - 1 - at,
        value: fromBase64(value),
      })),
      total,
    }
  }
  return { records: [], total }
}
