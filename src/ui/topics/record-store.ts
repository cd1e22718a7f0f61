import { type Bytes, fromBase64 } from '../base/bytes.js'
import type { Server } from '../base/server.js'

export interface TopicRecord {
  readonly offset: number
  readonly value: Bytes
}

/** A partition's latest records, newest first, or the reason why they could not be read. */
export interface PartitionRecords {
  readonly partition: number
  readonly records: readonly TopicRecord[]
  /** The number of retained records. */
  readonly total: number
  readonly problem?: string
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

export function readLatestRecords(
  server: Server,
  topic: string,
  partitions: readonly number[],
): Promise<PartitionRecords[]> {
  const share = (limit: number) => Math.floor(limit / partitions.length)
  return Promise.all(
    partitions.map(async (partition) => {
      const read = (offset: number, count: number) =>
        server.call<ReadResponse>('metastore/topics/read', {
          topic,
          partition,
          offset,
          max_records: count,
          max_bytes: share(maxBytes),
          earliest: true,
        })
      try {
        return { partition, ...(await readTail(read, share(maxRecords))) }
      } catch (error) {
        return { partition, records: [], total: 0, problem: (error as Error).message }
      }
    }),
  )
}

/**
 * Reads go forward, so the byte limit would drop the newest records. The window is halved until it
 * fits; a single record always does.
 */
async function readTail(
  read: (offset: number, count: number) => Promise<ReadResponse>,
  wanted: number,
): Promise<Pick<PartitionRecords, 'records' | 'total'>> {
  const { first_offset = 0, end_offset = 0 } = await read(0, 1)
  const end = Number(end_offset)
  const total = end - Number(first_offset)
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
