import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { Job } from '../../../base/async/jobs.js'
import { toHexId } from '../../../base/ids.js'
import {
  type BrokerRequest,
  type ImpairedReplica,
  ImpairmentsResponse,
  Partition,
  Topic,
} from '../../../wire/index.js'
import type { BrokerContext, BrokerPeers } from '../context.js'
import type { Metadata } from '../metadata/metadata.js'
import {
  groupIdOf,
  hasUnconfirmedSingleCopy,
  hostsOf,
  type TopicMetadata,
} from '../metadata/metadata-schema.js'
import type { QuorumlessPartitions } from '../placement/quorumless-partitions.js'
import { within } from '../within.js'
import { AbsentBrokers } from './absent-brokers.js'
import { logConditions } from './condition-log.js'
import { HealthLog, type HealthSummary } from './health-log.js'
import { heldReplica, Impairments, removedReplica } from './impairments.js'
import {
  assess,
  dataLost,
  isLost,
  noPartitions,
  type PartitionFindings,
  type PartitionState,
  partitionStates,
} from './partition-health.js'
import { WantedReplicas } from './wanted-replicas.js'

const timeoutMs = 2_000
const roundsPerScan = 10
const maxExamples = 5

export interface HealthMonitorOptions
  extends BrokerPeers,
    Pick<BrokerContext, 'memberId' | 'store' | 'groups' | 'clock' | 'logger'> {
  readonly metadata: Metadata
  readonly quorumless: Pick<QuorumlessPartitions, 'needsOperator' | 'survivorsOf'>
}

interface Summary extends HealthSummary {
  readonly findings: PartitionFindings
}

interface Report {
  readonly digest: string
  /** Keyed by group ID. */
  readonly replicas: ReadonlyMap<bigint, ImpairedReplica>
}

/**
 * This member's view of every partition's health. Brokers are polled for their impaired replicas:
 * unlike metadata, that works without a cluster leader and on a full disk.
 */
export class HealthMonitor {
  readonly local: Impairments
  readonly #options: HealthMonitorOptions
  /** Keyed by broker ID. */
  readonly #reports = new Map<bigint, Report>()
  readonly #polling = new Set<bigint>()
  readonly #stopLogging: () => void
  readonly #job: Job
  readonly #log: HealthLog
  readonly #wanted: WantedReplicas
  readonly #absent: AbsentBrokers
  #rounds = 0
  #summary: { readonly inputs: string; readonly value: Summary } | undefined

  /** Starts immediately. */
  constructor(options: HealthMonitorOptions) {
    this.#options = options
    this.local = new Impairments(options.memberId, options.groups)
    this.#stopLogging = logConditions(options)
    this.#log = new HealthLog(options.logger)
    this.#wanted = new WantedReplicas(options.metadata)
    this.#absent = new AbsentBrokers(options)
    this.#job = new Job('polling the health of brokers', {
      clock: options.clock,
      run: (closing) => this.#pollAll(closing),
    })
  }

  /** Visits the partitions only if something has changed since the last call. */
  summary(): Summary {
    const { metadata, store, reaches } = this.#options
    this.#refreshLocal()
    const removed = [...metadata.brokers].filter((id) => store.status.wasRemoved(id))
    const up = new Set([...metadata.online.keys()].filter(reaches))
    const digests = [...this.#reports].map(([id, { digest }]) => `${id}:${digest}`)
    const absent = [...metadata.brokers].filter((id) => this.#absent.has(id))
    const inputs = `${metadata.revision} ${[...up]} ${absent} ${removed} ${digests} ${this.#voters}`
    if (this.#summary?.inputs !== inputs) this.#summary = { inputs, value: this.#summarize(up) }
    return this.#summary.value
  }

  /** Adds each partition's health to a topic's description. */
  annotate(topic: Topic): Topic {
    this.#refreshLocal()
    const stored = this.#options.metadata.topicWithId(topic.topicId)
    const voters = this.#voters
    const partitions = topic.partitions.map((each) => {
      const hosts = new Map([...each.replicas, ...each.movingTo].map((it) => [it.brokerId, it]))
      const isUp = (id: bigint) => hosts.get(id)?.isOnline === true && this.#options.reaches(id)
      const reported = this.#impaired(groupIdOf(topic.topicId, each.partition), [...hosts.keys()])
      const impaired = stored ? this.#judge(stored, each.partition, reported) : reported
      const replicas = each.replicas.map(({ brokerId }) => brokerId)
      const wanted = stored ? this.#wanted.of(stored, each.partition, voters) : 0
      const health = assess({ replicas, leaderId: each.leaderId, impaired, wanted }, isUp)
      const { offline: isOffline, underReplicated: isUnderReplicated } = health
      return Partition.create({ ...each, isOffline, isUnderReplicated, impaired })
    })
    return Topic.create({ ...topic, partitions })
  }

  /**
   * Costs no request unless a replica was last reported as lost. That is confirmed first, because
   * the loss may just have been accepted.
   * @throws MetastoreError `partition-data-lost`
   */
  async requireNotLost(name: string, partition: number, signal: CancelSignal): Promise<void> {
    const { metadata, store, quorumless, reaches } = this.#options
    const topic = metadata.topics.get(name)
    if (topic === undefined) return
    this.#refreshLocal()
    if (!this.seemsLost(topic, partition)) return
    const [lost] = await this.lostReplicas(topic, partition, signal)
    if (lost === undefined) return
    const members = await store.members()
    const nameOf = (id: bigint) => members.find((each) => each.id === id)?.name || toHexId(id)
    const down = quorumless
      .survivorsOf(topic, partition)
      .filter((id) => !reaches(id))
      .map(nameOf)
    throw dataLost({ topic: name, partition, replica: lost, broker: nameOf(lost.brokerId), down })
  }

  /** Whether the latest reports, which can lag by a second, show a lost replica. */
  seemsLost(topic: TopicMetadata, partition: number): boolean {
    return this.impairedIn(topic, partition).some(isLost)
  }

  /** Whether its recorded leader or its quorum is out of reach or impaired. */
  seemsOffline(topic: TopicMetadata, partition: number): boolean {
    const { metadata, reaches } = this.#options
    const leaderId = metadata.leaderOf(topic.name, partition)?.leaderId ?? 0n
    const replicas = topic.partitions[partition] ?? []
    // A full disk leaves a replica readable.
    const impaired = this.impairedIn(topic, partition).filter(
      ({ condition }) => condition !== 'out-of-space',
    )
    return assess({ replicas, leaderId, impaired }, (id) => metadata.online.has(id) && reaches(id))
      .offline
  }

  /** The partition's impaired replicas, according to the latest reports. */
  impairedIn(topic: TopicMetadata, partition: number): ImpairedReplica[] {
    const reported = this.#impaired(groupIdOf(topic.id, partition), hostsOf(topic, partition))
    return this.#judge(topic, partition, reported)
  }

  /** Whether the broker is reachable and has not reported its replica as impaired. */
  seemsIntact(topic: TopicMetadata, partition: number, broker: bigint): boolean {
    const impaired = this.#impaired(groupIdOf(topic.id, partition), [broker])
    return this.#options.reaches(broker) && impaired.length === 0
  }

  /** Asks the partition's brokers now. Those that do not respond are left out. */
  async lostReplicas(
    topic: TopicMetadata,
    partition: number,
    signal: CancelSignal | undefined,
  ): Promise<ImpairedReplica[]> {
    const request = { groupId: groupIdOf(topic.id, partition), impairments: { digest: '' } }
    const responses = await Promise.all(
      hostsOf(topic, partition).map((id) => this.#ask(id, request, signal)),
    )
    const groups = responses.flatMap((response) => response?.groups ?? [])
    const reported = groups.flatMap(({ replica }) => replica ?? [])
    return this.#judge(topic, partition, reported).filter(isLost)
  }

  /** Polls these brokers without waiting for the next round. */
  async refresh(brokers: readonly bigint[], signal: CancelSignal | undefined): Promise<void> {
    await Promise.all(brokers.map((id) => this.#poll(id, signal)))
    this.#refreshLocal()
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.local.close()
    this.#wanted.close()
    this.#stopLogging()
    await this.#job.close()
  }

  get #voters(): number {
    return this.#options.store.cluster.members.list().filter(({ isLearner }) => !isLearner).length
  }

  #pollAll(closing: CancelSignal): void {
    const { metadata } = this.#options
    if (++this.#rounds % roundsPerScan === 0) this.local.scan()
    this.#absent.sample(metadata.brokers)
    this.#log.sample(this.summary())
    for (const id of this.#reports.keys()) if (!metadata.brokers.has(id)) this.#reports.delete(id)
    if (metadata.topics.size === 0) return
    for (const id of metadata.brokers) {
      if (this.#polling.has(id)) continue
      this.#polling.add(id)
      void this.#poll(id, closing).then(() => this.#polling.delete(id))
    }
  }

  async #poll(id: bigint, signal: CancelSignal | undefined): Promise<void> {
    if (id === this.#options.memberId) return
    const known = this.#reports.get(id)
    const response = await this.#ask(id, { impairments: { digest: known?.digest ?? '' } }, signal)
    if (response === undefined) this.#reports.delete(id)
    else if (response.digest !== known?.digest) this.#reports.set(id, reportOf(response))
  }

  #refreshLocal(): void {
    const { memberId } = this.#options
    const known = this.#reports.get(memberId)
    const response = this.local.report(known?.digest ?? '')
    if (response.digest !== known?.digest) this.#reports.set(memberId, reportOf(response))
  }

  /** Undefined if the broker is down, or of a release that does not report impairments. */
  async #ask(
    id: bigint,
    request: Partial<BrokerRequest>,
    signal: CancelSignal | undefined,
  ): Promise<ImpairmentsResponse | undefined> {
    const { clock, reaches, ask } = this.#options
    if (!reaches(id)) return undefined
    let response: ImpairmentsResponse | undefined
    await within(clock, timeoutMs, signal, async (limited) => {
      response = ImpairmentsResponse.decode(await ask(id, request, limited))
    }).catch(() => undefined)
    return response
  }

  #impaired(groupId: bigint, hosts: readonly bigint[]): ImpairedReplica[] {
    if (this.#options.metadata.holds.has(groupId)) return hosts.map(heldReplica)
    const impaired: ImpairedReplica[] = []
    for (const id of hosts) {
      const replica = this.#reports.get(id)?.replicas.get(groupId)
      if (replica !== undefined) impaired.push(replica)
    }
    return impaired
  }

  /** Adds what the brokers cannot report about their own replicas. */
  #judge(
    topic: TopicMetadata,
    partition: number,
    reported: readonly ImpairedReplica[],
  ): ImpairedReplica[] {
    const all = [...reported, ...this.#removed(topic, partition, reported)]
    if (!all.some(isLost) || !this.#absent.mayRestore(topic, partition, all)) return all
    return all.map((each) => (isLost(each) ? { ...each, condition: 'rebuilding' } : each))
  }

  /**
   * The replicas on removed brokers count as lost once accepting that can succeed: not while every
   * survivor is down, or one has yet to give up its rebuild.
   */
  #removed(
    topic: TopicMetadata,
    partition: number,
    reported: readonly ImpairedReplica[],
  ): ImpairedReplica[] {
    const { quorumless, reaches } = this.#options
    if (!quorumless.needsOperator(topic, partition)) return []
    const survivors = quorumless.survivorsOf(topic, partition)
    if (survivors.length > 0 && !survivors.some(reaches)) return []
    if (reported.some(({ condition }) => condition === 'rebuilding')) return []
    const removed = hostsOf(topic, partition).filter((id) => !survivors.includes(id))
    return removed.map(removedReplica)
  }

  #summarize(up: ReadonlySet<bigint>): Summary {
    const { metadata, store } = this.#options
    const voters = this.#voters
    const isUp = (id: bigint) => up.has(id)
    const totals = { ...noPartitions }
    const reported = { ...noPartitions }
    let shortest: PartitionFindings['shortest']
    this.#wanted.keepOnly(metadata.topics)
    const examples = new Map<PartitionState, string[]>(partitionStates.map((state) => [state, []]))
    for (const topic of metadata.topics.values()) {
      for (const [partition, replicas] of topic.partitions.entries()) {
        const leaderId = metadata.leaderOf(topic.name, partition)?.leaderId ?? 0n
        const impaired = this.impairedIn(topic, partition)
        const wanted = this.#wanted.of(topic, partition, voters)
        const health = assess({ replicas, leaderId, impaired, wanted }, isUp)
        for (const state of partitionStates) {
          if (!health[state] || ++totals[state] > maxExamples) continue
          examples.get(state)?.push(`${topic.name}/${partition}`)
        }
        if (metadata.holds.has(groupIdOf(topic.id, partition))) continue
        for (const state of partitionStates) if (health[state]) reported[state]++
        if (!health.underReplicated) continue
        // A removed member's place stays vacant while every voter has a replica.
        const kept = replicas.filter((id) => !store.status.wasRemoved(id))
        if (kept.length >= voters && kept.every(isUp) && impaired.length === 0)
          reported.underReplicated--
        if (replicas.length < Math.min(wanted, shortest?.replicas ?? wanted))
          shortest = { replicas: replicas.length, wanted }
      }
    }
    const unconfirmed = [...metadata.topics.values()].filter(hasUnconfirmedSingleCopy)
    const singleCopies = voters > 1 ? unconfirmed.map(({ name }) => name).sort() : []
    return {
      totals,
      examples: [...examples.values()].find(({ length }) => length > 0) ?? [],
      findings: { totals: reported, shortest, singleCopies },
    }
  }
}

function reportOf({ digest, groups }: ImpairmentsResponse): Report {
  const replicas = new Map<bigint, ImpairedReplica>()
  for (const { groupId, replica } of groups) if (replica) replicas.set(groupId, replica)
  return { digest, replicas }
}
