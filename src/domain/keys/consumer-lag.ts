// Finds a topic's named consumers and calculates their lag, for the command line and the web UI.
import type { ByteString } from '../../base/encoding/byte-string.js'
import { offsetsFolder, parseOffsets, type StoredValue } from './consumer-offsets.js'
import type { SearchRange } from './search-ranges.js'

const parallelReads = 16

interface ReplicaOffsets {
  readonly partition: number
  readonly state: string
  readonly term: number
  readonly firstOffset: number
  readonly endOffset: number
}

interface TopicOffsets {
  readonly topicId: number
  readonly partitionCount: number
  readonly replicas: readonly ReplicaOffsets[]
}

/** How to make the requests over one protocol. */
export interface LagSource {
  /** One Keys.Search request. `nextAfter` is empty at the end of the range. */
  search(
    text: string,
    range: SearchRange,
  ): Promise<{ readonly keys: readonly ByteString[]; readonly nextAfter: ByteString }>
  isDenial(error: unknown): boolean
  readableRanges(): Promise<SearchRange[]>
  /** Returns an empty value for a missing key. */
  readValue(key: ByteString): Promise<ByteString>
  readTopic(): Promise<TopicOffsets>
}

export interface PartitionLag {
  readonly partition: number
  /** The next offset to process, if one is stored. */
  readonly offset: number | undefined
  /** Absent if the partition is unavailable. */
  readonly endOffset?: number
  /** Retained records from `offset` on. Absent if the partition is unavailable or ends before it. */
  readonly lag?: number
  /** Records that were removed before they were committed. */
  readonly expired?: number
}

export interface ConsumerLag {
  readonly namespace: ByteString
  readonly name: ByteString
  /** Undefined if that of any partition is unknown. */
  readonly lag: number | undefined
  readonly partitions: readonly PartitionLag[]
}

interface Coverage {
  /** The user may not read all keys, so there may be more consumers. */
  readonly isRestricted: boolean
  /** The search stopped at one of its limits. */
  readonly isTruncated: boolean
}

interface SearchLimits {
  readonly maxKeys?: number
  readonly maxRequests?: number
}

/** Returns the consumers in the order of their keys. */
export async function readConsumerLags(
  source: LagSource,
  topic: string,
  limits: SearchLimits = {},
): Promise<Coverage & { readonly consumers: readonly ConsumerLag[] }> {
  const { keys, ...coverage } = await findOffsetKeys(source, topic, limits)
  return { ...coverage, consumers: await readLagsOf(source, topic, keys) }
}

/** Takes the keys of {@link findOffsetKeys}, so that a refresh needs no search. */
export async function readLagsOf(
  source: LagSource,
  topic: string,
  keys: readonly ByteString[],
): Promise<ConsumerLag[]> {
  const folder = folderOf(topic)
  const values: ByteString[] = []
  for (let start = 0; start < keys.length; start += parallelReads) {
    const reads = keys.slice(start, start + parallelReads).map((key) => source.readValue(key))
    values.push(...(await Promise.all(reads)))
  }
  // Read last, or a consumer that keeps up would appear to be past the end.
  const current = await source.readTopic()
  const leaders = leadersOf(current)
  return keys.flatMap((key, index) => {
    const stored = parseOffsets(values[index] ?? '')
    if (stored === undefined) return []
    const partitions = positionsOf(stored, current).map((position) => ({
      ...position,
      ...lagAt(position.offset, leaders.get(position.partition)),
    }))
    const isKnown = partitions.every(({ lag }) => lag !== undefined)
    const lag = isKnown ? partitions.reduce((sum, { lag = 0 }) => sum + lag, 0) : undefined
    const at = key.indexOf(folder)
    return { namespace: key.slice(0, at), name: key.slice(at + folder.length), lag, partitions }
  })
}

function folderOf(topic: string): string {
  return `${offsetsFolder}${topic}/`
}

/** Returns what the numbers alone do not say, or an empty string. */
export function lagNote({ offset, endOffset, lag, expired = 0 }: PartitionLag): string {
  if (endOffset === undefined) return 'partition unavailable'
  if (offset === undefined) return 'not started'
  if (lag === undefined) return 'past the end'
  return expired > 0 ? `${expired} expired` : ''
}

/** Any prefix can be a client's namespace, so this searches all keys that the user may read. */
export async function findOffsetKeys(
  source: LagSource,
  topic: string,
  { maxKeys = Number.POSITIVE_INFINITY, maxRequests = Number.POSITIVE_INFINITY }: SearchLimits,
): Promise<Coverage & { readonly keys: readonly ByteString[] }> {
  const folder = folderOf(topic)
  const search = async (ranges: readonly SearchRange[], isRestricted: boolean) => {
    const keys: ByteString[] = []
    const left = [...ranges]
    for (let requests = 0; requests < maxRequests && keys.length <= maxKeys; requests++) {
      const range = left.shift()
      if (range === undefined) break
      const found = await source.search(folder, range)
      // A search also matches values.
      keys.push(...found.keys.filter((key) => key.includes(folder)))
      const start = `${found.nextAfter}\0`
      if (found.nextAfter !== '' && start !== range.end) left.unshift({ ...range, start })
    }
    const isTruncated = left.length > 0 || keys.length > maxKeys
    return { keys: keys.slice(0, maxKeys), isRestricted, isTruncated }
  }
  try {
    return await search([{ start: '', end: undefined }], false)
  } catch (error) {
    if (!source.isDenial(error)) throw error
    return search(await source.readableRanges(), true)
  }
}

/** A deposed leader may not know it yet, so the highest term wins. */
function leadersOf({ replicas }: TopicOffsets): Map<number, ReplicaOffsets> {
  const leaders = replicas.filter(({ state }) => state === 'leader').sort((a, b) => a.term - b.term)
  return new Map(leaders.map((leader) => [leader.partition, leader]))
}

/** Leaves out the partitions that a consumer with its own `partitions` does not read. */
function positionsOf(
  stored: StoredValue,
  { topicId, partitionCount }: TopicOffsets,
): PartitionLag[] {
  const offsets = stored.topicId === topicId ? stored.offsets : {}
  const all = Array.from({ length: partitionCount }, (_, partition) => ({
    partition,
    offset: offsets[partition],
  }))
  const started = all.filter(({ offset }) => offset !== undefined)
  const readsAll = all.slice(0, stored.partitionCount).every(({ offset }) => offset !== undefined)
  return readsAll || started.length === 0 ? all : started
}

function lagAt(
  offset: number | undefined,
  leader: ReplicaOffsets | undefined,
): Pick<PartitionLag, 'endOffset' | 'lag' | 'expired'> {
  if (leader === undefined) return {}
  const { firstOffset, endOffset } = leader
  const next = offset ?? firstOffset
  if (next > endOffset) return { endOffset }
  const expired = Math.max(firstOffset - next, 0)
  return { endOffset, lag: endOffset - next - expired, expired }
}
