import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { crc32 } from '../../../base/encoding/crc32.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { type Clock, withDeadline } from '../../../base/time/clock.js'
import {
  type BrokerRequest,
  ExportRecordsRequest,
  ExportRecordsResponse,
  LogEndResponse,
  type PartitionOffset,
  ReadRequest,
  ReadResponse,
} from '../../../wire/index.js'
import { headerOf } from '../../partitions/records/record-batch.js'
import { historyStartOf } from '../../partitions/recovery/rebuild-plan.js'
import type { LocalBroker } from '../local-broker.js'
import { epochIdOf } from '../metadata/lineage.js'
import type { KnownLeader } from '../metadata/metadata.js'
import { groupIdOf, partitionOf, topicIdOf } from '../metadata/metadata-schema.js'
import { waitForRecords } from './record-waits.js'

const readTimeoutMs = 5000
const waitMs = 5000

/** Within one epoch and history, an offset always means the same record. */
interface Line {
  readonly epoch: string
  readonly term: number
}

interface Position extends Line {
  readonly endOffset: number
  readonly last?:
    | { readonly offset: number; readonly checksum: number; readonly dateMs: number }
    | undefined
}

interface Partition extends Line {
  readonly groupId: bigint
  readonly name: string
  readonly topicId: number
  readonly isOffline: boolean
  readonly leaderRevision: number
}

interface Page extends Position {
  readonly firstOffset: number
  readonly offset: number
  readonly batches: readonly Buffer[]
  readonly isRestart: boolean
  readonly isLast: boolean
  readonly leaderRevision: number
}

/** Reads all partitions for the continuous backup. */
export class BackupFeed {
  readonly #broker: LocalBroker
  readonly #clock: Clock
  #listed: { readonly health: unknown; readonly partitions: Partition[] } | undefined

  constructor(broker: LocalBroker, clock: Clock) {
    this.#broker = broker
    this.#clock = clock
  }

  partitions(): readonly Partition[] {
    const { metadata, health: monitor, held } = this.#broker
    // The summary is the same object until the metadata or a broker's state changes.
    const health = monitor.summary()
    if (this.#listed?.health === health) return this.#listed.partitions
    const partitions = [...metadata.topics.values()].flatMap((topic) =>
      topic.partitions.map((_, partition) => {
        const groupId = groupIdOf(topic.id, partition)
        const isOffline = held.has(groupId) || monitor.seemsOffline(topic, partition)
        const name = `${topic.name}/${partition}`
        const leaderRevision = this.#leaderRevisionOf(groupId)
        return {
          groupId,
          name,
          topicId: topic.id,
          isOffline,
          leaderRevision,
          ...this.#lineOf(groupId),
        }
      }),
    )
    this.#listed = { health, partitions }
    return partitions
  }

  mayHavePartitions(): boolean {
    const { revision, topics } = this.#broker.metadata
    return revision === 0 || topics.size > 0
  }

  async awaitChange(ends: ReadonlyMap<bigint, number>, signal: CancelSignal): Promise<boolean> {
    return (await this.#wait([...ends], signal)).length > 0
  }

  /** Includes the partitions of a leader that does not respond. */
  async findChanged(ends: ReadonlyMap<bigint, number>, signal: CancelSignal): Promise<bigint[]> {
    const leaders = new Set([...ends.keys()].map((id) => this.#leaderOf(id)?.leaderId))
    // A wait ends with the first leader that has news, so each gets its own.
    const waits = [...leaders].map(async (leader) => {
      const led = [...ends].filter(([id]) => this.#leaderOf(id)?.leaderId === leader)
      // No partition ends at -1, so the leader responds at once.
      const ready = new Set(await this.#wait([...led, [led[0]?.[0] ?? 0n, -1]], signal))
      return led.flatMap(([id], at) => (ready.has(at) || !ready.has(led.length) ? id : []))
    })
    return (await Promise.all(waits)).flat()
  }

  async *pages(
    groupId: bigint,
    after: Position | undefined,
    signal: CancelSignal,
  ): AsyncGenerator<Page, void> {
    const line = this.#lineOf(groupId)
    const leaderRevision = this.#leaderRevisionOf(groupId)
    const read = ReadRequest.create({ earliest: true, maxRecords: 1, waitMs: 1 })
    // A waiting read without room returns only the offsets.
    let { firstOffset, endOffset } = ReadResponse.decode(
      await this.#ask(line, { groupId, read, roomBytes: 1 }, signal),
    )
    const isRestart = after === undefined || !isSameLine(after, line) || after.endOffset > endOffset
    if (isRestart && after && isSameLine(after, line))
      await this.#confirmLine(groupId, line, signal)
    let { last, endOffset: offset } = isRestart
      ? { last: undefined, endOffset: firstOffset }
      : after
    // An old disk rewinds a partition without a trace, so the first page repeats the last batch.
    let repeated = last && last.offset >= firstOffset ? last : undefined
    for (let isFirst = true; isFirst || offset < endOffset; isFirst = false) {
      const exportRecords = ExportRecordsRequest.create({
        offset: repeated?.offset ?? offset,
        endOffset,
      })
      const page = ExportRecordsResponse.decode(
        await this.#ask(line, { groupId, exportRecords }, signal),
      )
      // A new leader may have different records. Only a first page is checked against the last batch
      // that was read, so start again from the current position.
      if (!isFirst && this.#leaderRevisionOf(groupId) !== leaderRevision)
        return yield* this.pages(groupId, { ...line, endOffset: offset, last }, signal)
      const batches = [...page.batches]
      if (page.summary.length > 0) {
        // Retention has moved the start, and the export has begun again.
        ;({ offset: firstOffset, endOffset } = page)
        offset = firstOffset
        last = undefined
      } else if (repeated && crc32(batches.shift() ?? Buffer.alloc(0)) !== repeated.checksum) {
        await this.#confirmLine(groupId, line, signal)
        return yield* this.pages(groupId, undefined, signal)
      }
      repeated = undefined
      const final = batches.at(-1)
      if (final !== undefined) {
        const { count, dateMs } = headerOf(final)
        last = { offset: page.nextOffset - count, checksum: crc32(final), dateMs }
      }
      const isLast = page.nextOffset >= endOffset
      yield {
        ...line,
        firstOffset,
        offset,
        endOffset: page.nextOffset,
        last,
        batches,
        isLast,
        leaderRevision,
        isRestart: isRestart && isFirst,
      }
      offset = page.nextOffset
    }
  }

  /** A leader serves before this member's metadata has its history, so an accepted loss could pass for a rewind. */
  async #confirmLine(groupId: bigint, line: Line, signal: CancelSignal): Promise<void> {
    const end = LogEndResponse.decode(await this.#ask(line, { groupId, logEnd: {} }, signal))
    if (historyStartOf(end.lastTerm) > line.term) throw new MetastoreError('leader-changed')
  }

  async #ask(
    line: Line,
    request: Partial<BrokerRequest> & { groupId: bigint },
    signal: CancelSignal,
  ): Promise<Buffer> {
    const leader = this.#leaderOf(request.groupId)?.leaderId
    if (leader === undefined) throw new MetastoreError('partition-leaderless')
    const deadline = { clock: this.#clock, timeoutMs: readTimeoutMs, signal }
    const response = await withDeadline(deadline, (limited) =>
      this.#broker.ask(leader, request, limited),
    )
    if (!isSameLine(line, this.#lineOf(request.groupId))) throw new MetastoreError('leader-changed')
    return response
  }

  #wait(ends: readonly [bigint, number][], signal: CancelSignal): Promise<number[]> {
    const broker = this.#broker
    const clock = this.#clock
    const partitions = ends.map(([id, offset]) => {
      const topicId = topicIdOf(id)
      return {
        topic: broker.metadata.topicWithId(topicId)?.name ?? '',
        topicId,
        partition: partitionOf(id),
        offset,
      }
    })
    const leaderOf = ({ topicId, partition }: PartitionOffset) => {
      const { leaderId = 0n } = this.#leaderOf(groupIdOf(topicId, partition)) ?? {}
      return broker.reaches(leaderId) ? leaderId : 0n
    }
    return waitForRecords(
      { broker, clock, admission: undefined, leaderOf },
      { partitions, waitMs },
      signal,
    )
  }

  #leaderOf(groupId: bigint): KnownLeader | undefined {
    const { metadata } = this.#broker
    return metadata.leaderOf(
      metadata.topicWithId(topicIdOf(groupId))?.name ?? '',
      partitionOf(groupId),
    )
  }

  /** The term alone would miss a restart, because an old disk can repeat it. */
  #leaderRevisionOf(groupId: bigint): number {
    const { leaderId = 0n, modRevision = 0 } = this.#leaderOf(groupId) ?? {}
    return Math.max(modRevision, this.#broker.metadata.online.get(leaderId) ?? 0)
  }

  #lineOf(groupId: bigint): Line {
    const epoch = epochIdOf(this.#broker.metadata.lineages.get(groupId))
    return { epoch, term: historyStartOf(this.#leaderOf(groupId)?.term ?? 0) }
  }
}

function isSameLine(one: Line, other: Line): boolean {
  return one.epoch === other.epoch && one.term === other.term
}
