/** Within a client's namespace, the prefix of its consumers' keys. */
export const offsetsFolder: string = '__consumers/'

/** The topic that offsets belong to. */
export interface StoredTopic {
  readonly topicId: number
  /** Partitions beyond these were added later, and start at offset 0. Stored values may lack it. */
  readonly partitionCount?: number | undefined
}

type ByPartition<T> = Readonly<Record<string, T>>

export interface StoredValue extends StoredTopic {
  /** Identifies the consumer that wrote it. */
  readonly owner: string
  readonly offsets: ByPartition<number>
  /** By partition, an offset and the CRC-32 of the record before it. Applies only while that is the stored offset. */
  readonly checksums?: ByPartition<readonly [offset: number, checksum: number]> | undefined
  /** By partition, the ID of the epoch in which the record before the offset was appended. Absent before 0.10.0. */
  readonly epochs?: ByPartition<string> | undefined
  /** Set by the cluster when it clears the offsets of a deleted topic. */
  readonly isDeleted?: boolean
}

/**
 * Returns the replacement for a value with offsets in one of these deleted topics, or undefined for
 * any other value. The key must stay, or a `latest` consumer would skip the start of a re-created
 * topic. So must the owner, or its consumer would report a takeover.
 */
export function withoutOffsets(value: string, topicIds: readonly number[]): string | undefined {
  const stored = parseOffsets(value)
  if (stored === undefined || stored.isDeleted === true) return undefined
  const { topicId, owner } = stored
  if (!topicIds.includes(topicId)) return undefined
  const cleared: StoredValue = { topicId, owner, offsets: {}, isDeleted: true }
  return JSON.stringify(cleared)
}

/** Returns a value with each offset set back to its partition's end, or undefined if none is beyond it. */
export function withOffsetsUpTo(
  value: string,
  endOf: (topicId: number, partition: number) => number | undefined,
): string | undefined {
  const stored = parseOffsets(value)
  if (stored === undefined) return undefined
  const ahead = Object.entries(stored.offsets).flatMap(([partition, offset]) => {
    const end = endOf(stored.topicId, Number(partition)) ?? offset
    return offset > end ? [[partition, end] as const] : []
  })
  if (ahead.length === 0) return undefined
  return JSON.stringify({ ...stored, offsets: { ...stored.offsets, ...Object.fromEntries(ahead) } })
}

/** Returns undefined if the text is not a consumer's value. Apply depends on this: see client-keys.ts. */
export function parseOffsets(text: string): StoredValue | undefined {
  const isWhole = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0
  try {
    const stored = JSON.parse(text) as StoredValue
    const isValid =
      isWhole(stored.topicId) &&
      isWhole(stored.partitionCount ?? 0) &&
      typeof stored.offsets === 'object' &&
      Object.entries(stored.offsets).every(([key, offset]) => /^\d+$/.test(key) && isWhole(offset))
    return isValid ? stored : undefined
  } catch {
    return undefined
  }
}
