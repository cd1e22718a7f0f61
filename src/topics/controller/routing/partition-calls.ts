import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import type { ResponseMemory } from '../../../base/budgets/response-memory.js'
import { excerpt } from '../../../base/encoding/quoting.js'
import type { ErrorCode } from '../../../base/errors/error-catalogue.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { type Clock, pause, withDeadline } from '../../../base/time/clock.js'
import type { CallerOptions } from '../../../store/index.js'
import {
  AppendRequest,
  AppendResponse,
  type ExportRecordsRequest,
  ExportRecordsResponse,
  type PartitionOffset,
  type ReadRequest,
  type ReadResponse,
  type WaitRequest,
} from '../../../wire/index.js'
import { type AdmittedOptions, isDenial, whileRunning } from '../access.js'
import type { LocalBroker } from '../local-broker.js'
import { groupIdOf } from '../metadata/metadata-schema.js'
import { type AskLeader, BudgetedReads, type SendRead } from './budgeted-reads.js'
import { waitForRecords } from './record-waits.js'

/** Timeout for locating the partition leader and getting its response. */
const timeoutMs = 10_000
const retryDelayMs = 20

/** Errors indicating that the member is not the partition leader. */
const leaderIsElsewhere: readonly ErrorCode[] = [
  'not-leader',
  'no-leader',
  'leader-changed',
  'partition-not-found',
  // The health monitor confirms this, and adds the topic's name and the remedy.
  'partition-data-lost',
  'server-stopped',
]

/** Errors after which the outcome of an append is unknown. */
const outcomeIsUnknown: readonly ErrorCode[] = [
  'no-leader',
  // Returned by a stopping replica, including on topic deletion.
  'server-stopped',
  'leader-changed',
  'request-timed-out',
]

interface PartitionName {
  readonly topic: string
  readonly partition: number
}

interface CalledPartition extends PartitionName {
  /** Given, or pinned on first lookup, so a request never continues on a re-created topic. */
  topicId?: number | undefined
}

interface RoutingOptions extends AdmittedOptions {
  /** Fail with `partition-leaderless` unless the leader that this member knows takes the request. */
  readonly skipsLeaderWait?: boolean
  /** Whether the request may go to any replica, which rejects it unless it is current. */
  readonly isRead?: boolean
}

interface PartitionCallsParts {
  readonly broker: LocalBroker
  readonly clock: Clock
  readonly memory: ResponseMemory
  /** Waits until the local cache has all previously written metadata. */
  readonly refresh: (topic: string, options: CallerOptions) => Promise<void>
}

/** Routes appends and reads to partition leaders. */
export class PartitionCalls {
  readonly #parts: PartitionCallsParts

  constructor(parts: PartitionCallsParts) {
    this.#parts = parts
  }

  /**
   * Retries only appends with a producer ID, since others cannot be deduplicated.
   * @throws MetastoreError `topic-not-found`, `partition-leaderless`, `sequence-out-of-order`, or
   * `leader-failed` (outcome unknown)
   */
  async append(request: AppendRequest, options: RoutingOptions): Promise<AppendResponse> {
    const append = AppendRequest.create({ ...request, topic: '', partition: 0, topicId: 0 })
    const { producerId, topic } = request
    const { admission, client } = options
    let mayBeAppended = false
    const ask = async (leader: bigint, groupId: bigint, signal: CancelSignal) => {
      try {
        const sent = { append, groupId, topic, admission }
        return await this.#parts.broker.ask(leader, sent, signal, client)
      } catch (error) {
        if (!signal.aborted && !hasCode(error, ...outcomeIsUnknown)) throw error
        mayBeAppended = true
        throw producerId === 0n ? leaderFailed(request) : new MetastoreError('not-leader')
      }
    }
    try {
      return AppendResponse.decode(await this.#askLeader(calledBy(request), options, ask))
    } catch (error) {
      const impliesNotAppended =
        hasCode(error, 'partition-leaderless', 'no-space') || isDenial(error)
      throw mayBeAppended && impliesNotAppended ? leaderFailed(request) : error
    }
  }

  /**
   * @throws MetastoreError `topic-not-found`, `partition-leaderless`, `offset-out-of-range`,
   * `too-many-requests`
   */
  read(request: ReadRequest, options: AdmittedOptions): Promise<ReadResponse> {
    return this.#readsOf(request, options).read()
  }

  /** Reads until the signal aborts or the topic is deleted. Yields empty responses while idle. */
  follow(request: ReadRequest, options: AdmittedOptions): AsyncGenerator<ReadResponse, void> {
    return this.#readsOf(request, options).follow()
  }

  /** See {@link waitForRecords}. */
  wait(request: WaitRequest, { signal, admission, client }: AdmittedOptions): Promise<number[]> {
    const leaderOf = (wanted: PartitionOffset): bigint => {
      const leader = this.#leaderOf(wanted, groupIdOf(wanted.topicId, wanted.partition))
      return this.#parts.broker.reaches(leader) ? leader : 0n
    }
    const { broker, clock } = this.#parts
    return waitForRecords({ broker, clock, admission, client, leaderOf }, request, signal)
  }

  #readsOf(request: ReadRequest, options: AdmittedOptions): BudgetedReads {
    const { topic } = request
    let { admission } = options
    const called = calledBy(request)
    const routing = { ...options, isRead: true }
    const askLeader: AskLeader = (attempt, waitMs) => {
      const ask = (leader: bigint, groupId: bigint, signal: CancelSignal) => {
        const send: SendRead = async (read, roomBytes) => {
          const sent = { read, groupId, roomBytes, topic, admission }
          const response = await this.#parts.broker.ask(leader, sent, signal, options.client)
          admission = whileRunning(admission)
          return response
        }
        return attempt(send)
      }
      return this.#askLeader(called, routing, ask, waitMs)
    }
    return new BudgetedReads(this.#parts.memory, askLeader, request, options)
  }

  /** Reads a page of batches for a backup. @throws MetastoreError `partition-leaderless` */
  async exportRecords(
    request: ExportRecordsRequest,
    options: AdmittedOptions,
  ): Promise<ExportRecordsResponse> {
    const { topic, topicId, partition } = request
    const { broker, refresh } = this.#parts
    // A stale cache must not make the topic look deleted.
    if (broker.metadata.topics.get(topic)?.id !== topicId) await refresh(topic, options)
    try {
      const response = await this.#askLeader(
        { topic, topicId, partition },
        { ...options, isRead: true },
        (leader, groupId, signal) =>
          broker.ask(
            leader,
            { exportRecords: request, groupId, admission: options.admission },
            signal,
          ),
      )
      return ExportRecordsResponse.decode(response)
    } catch (error) {
      if (!hasCode(error, 'topic-not-found')) throw error
      return ExportRecordsResponse.create({ topicDeleted: true })
    }
  }

  /** Sends a request to the partition leader, following leader changes until the timeout. */
  async #askLeader(
    name: CalledPartition,
    options: RoutingOptions,
    ask: (leader: bigint, groupId: bigint, signal: CancelSignal) => Promise<Buffer>,
    waitMs = 0,
  ): Promise<Buffer> {
    const { clock, broker } = this.#parts
    const deadline = {
      clock,
      timeoutMs: timeoutMs + waitMs,
      signal: options.signal,
      timeoutError: () => {
        const isHeld = broker.metadata.holds.has(groupIdOf(name.topicId ?? 0, name.partition))
        const why = isHeld
          ? ': it waits for its best copy after a recovery; see metastore status'
          : ''
        return new MetastoreError('partition-leaderless', `${nameOf(name)} has no leader${why}`)
      },
    }
    return withDeadline(deadline, async (source) => {
      for (let attempt = 0; ; attempt++) {
        const groupId = await this.#groupOf(name, { ...options, signal: source })
        const other =
          options.isRead && attempt > 0 ? this.#replicaToTry(groupId, attempt) : undefined
        const leader = other ?? this.#leaderOf(name, groupId)
        if (leader !== 0n && broker.reaches(leader)) {
          try {
            return await ask(leader, groupId, source)
          } catch (error) {
            if (source.aborted) throw source.reason
            if (!hasCode(error, ...leaderIsElsewhere)) throw error
          }
        }
        await broker.health.requireNotLost(name.topic, name.partition, source)
        if (options.skipsLeaderWait) throw deadline.timeoutError()
        await pause(clock, retryDelayMs, source)
        if (source.aborted) throw source.reason
      }
    })
  }

  /** A member with a full disk may never learn of a new leader, so it tries the replicas in turn with the recorded one. */
  #replicaToTry(groupId: bigint, attempt: number): bigint | undefined {
    const status = this.#parts.broker.groups.status(groupId)
    return status?.isRetired ? status.replicas[attempt % (status.replicas.length + 1)] : undefined
  }

  /** A connected local replica is more current than the metadata. */
  #leaderOf({ topic, partition }: PartitionName, groupId: bigint): bigint {
    const { groups, metadata } = this.#parts.broker
    const status = groups.status(groupId)
    const { leaderId = 0n, term = 0 } = metadata.leaderOf(topic, partition) ?? {}
    return status === undefined || status.isRetired || status.term < term
      ? leaderId
      : status.leaderId
  }

  /** @throws MetastoreError `topic-not-found` */
  async #groupOf(called: CalledPartition, options: CallerOptions): Promise<bigint> {
    const { topic: name, partition } = called
    const { metadata } = this.#parts.broker
    const isKnown = () => (metadata.topics.get(name)?.partitions.length ?? 0) > partition
    const isOutdated = (metadata.topics.get(name)?.id ?? 0) < (called.topicId ?? 0)
    if (isOutdated || !isKnown()) await this.#parts.refresh(name, options)
    const topic = metadata.topics.get(name)
    if (topic === undefined) throw topicNotFound(name)
    called.topicId ??= topic.id
    if (called.topicId !== topic.id) throw topicNotFound(`${name} with ID ${called.topicId}`)
    if (partition >= 0 && isKnown()) return groupIdOf(topic.id, partition)
    const last = topic.partitions.length - 1
    const message = `topic ${excerpt(name)} has no partition ${partition} (valid range: 0 to ${last})`
    throw new MetastoreError('topic-not-found', message)
  }
}

function calledBy({ topic, partition, topicId }: AppendRequest | ReadRequest): CalledPartition {
  return { topic, partition, topicId: topicId || undefined }
}

export function topicNotFound(name: string): MetastoreError {
  return new MetastoreError('topic-not-found', `topic ${excerpt(name)} does not exist`)
}

function leaderFailed(name: PartitionName): MetastoreError {
  const message = `the leader of ${nameOf(name)} failed or lost quorum: the records may or may not have been appended`
  return new MetastoreError('leader-failed', message)
}

function nameOf({ topic, partition }: PartitionName): string {
  return `partition ${partition} of topic ${excerpt(topic)}`
}
