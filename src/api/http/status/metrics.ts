import { collectDefaultMetrics, type Metric, Registry } from 'prom-client'
import { asProgram } from '../../../base/caller.js'
import type { Histogram } from '../../../base/collections/histogram.js'
import { toHexId } from '../../../base/ids.js'
import { logCounts } from '../../../base/logging/logger.js'
import { addMissing } from '../../../base/runtime/missing-globals.js'
import { systemClock } from '../../../base/time/clock.js'
import { setImmediate } from '../../../base/time/timers.js'
import type { CallCounts } from '../../../net/rpc/call-counts.js'
import type { CallStarter, CountedMethod } from '../../../net/rpc/host.js'
import type { ReplicatedStore } from '../../../store/index.js'
import type { QuotaStatus } from '../../../store/store.js'
import type { ArchiveStatus } from '../../../wire/index.js'
import { type MemberStatuses, reportedSizes, statusNumbers } from '../../grpc/index.js'
import type { MemberBackups } from '../member-backups.js'
import type { Responder } from '../transport/exchange.js'
import { certificateExpiries, problemSampler } from './problem-metrics.js'
import { quotaGauges, quotaSamples, unnamedQuota } from './quota-metrics.js'
import type { PeerCounts, WorkCounts } from './work-counts.js'

export interface MetricsSources {
  readonly store: Pick<
    ReplicatedStore,
    | 'getRaftStatus'
    | 'storageStatus'
    | 'status'
    | 'budget'
    | 'watchStatus'
    | 'header'
    | 'clusterVersion'
    | 'operations'
    | 'rules'
    | 'auth'
  >
  readonly versions: { readonly api: string }
  readonly calls: Pick<CallStarter, 'methods'>
  readonly work: WorkCounts
  readonly statuses: MemberStatuses & MemberBackups
}

type NumberField<T> = { [Key in keyof T]: T[Key] extends number ? Key : never }[keyof T]

type Labels = Readonly<Record<string, string>>

interface Sample {
  readonly labels?: Labels
  /** The metrics library caches the formatted labels by object identity. */
  readonly sharedLabels?: Labels
  readonly value: number
  /** Defaults to the metric family name. */
  readonly metricName?: string
}

type Reading = number | readonly Sample[]

/** Matches etcd exactly, because some scrapers compare it. */
const contentType = 'text/plain; version=0.0.4; charset=utf-8; escaping=underscores'

/** gRPC status names by code. */
const codeNames: ReadonlyMap<number, string> = new Map([
  [0, 'OK'],
  ...Object.entries(statusNumbers).map(([name, code]): [number, string] => [code, name]),
])

/**
 * Serves `/metrics` with etcd's names, types and labels. A scrape reads the member's existing state
 * and counters, and asks its peers for their status.
 */
export class MetricsEndpoint {
  readonly #registry = new Registry()
  readonly #sources: MetricsSources

  constructor(sources: MetricsSources) {
    this.#sources = sources
    this.#addProblems()
    this.#addRaft()
    this.#addStorage()
    this.#addArchive()
    this.#addMemory()
    this.#addOperations()
    this.#addTopics()
    this.#addPartitionHealth()
    this.#addHistograms()
    this.#addCalls()
    this.#addConnections()
  }

  async serve(exchange: Responder): Promise<void> {
    const registry = Registry.merge([this.#registry, processMetrics()])
    exchange.respond(200, { 'content-type': contentType }, await registry.metrics())
  }

  #addProblems(): void {
    const { statuses } = this.#sources
    const gauge = this.#adder('gauge')
    gauge(
      'metastore_problem',
      'Whether a problem is present (1) or not (0).',
      problemSampler(statuses, systemClock),
    )
    gauge(
      'metastore_certificate_expiry_timestamp_seconds',
      "When this member's certificates and their CAs expire, as Unix time.",
      () => certificateExpiries(statuses.own()),
    )
  }

  #addRaft(): void {
    const { store, versions, work } = this.#sources
    const raft = () => store.getRaftStatus()
    const gauge = this.#adder('gauge')
    const counter = this.#adder('counter')
    gauge('etcd_server_has_leader', 'Whether a leader is known (1) or not (0).', () =>
      Number(raft().leaderId !== 0n),
    )
    gauge('etcd_server_is_leader', 'Whether this member is the leader.', () =>
      Number(raft().state === 'leader'),
    )
    gauge('etcd_server_is_learner', 'Whether this member is a learner.', () =>
      Number(raft().state === 'learner'),
    )
    gauge('etcd_server_id', 'Member ID, in the server_id label.', () => [
      { labels: { server_id: toHexId(raft().nodeId) }, value: 1 },
    ])
    gauge('etcd_server_version', 'etcd API version of this member.', () => [
      { labels: { server_version: versions.api }, value: 1 },
    ])
    gauge('etcd_cluster_version', 'Lowest etcd API version in the cluster.', () => {
      const version = store.clusterVersion()?.replace(/\.\d+$/, '')
      return version === undefined ? [] : [{ labels: { cluster_version: version }, value: 1 }]
    })
    gauge('etcd_server_proposals_committed_total', 'Raft commit index.', () => raft().commit)
    gauge('etcd_server_proposals_applied_total', 'Raft applied index.', () => raft().applied)
    gauge(
      'etcd_server_proposals_pending',
      'Proposals waiting to be committed.',
      () => store.status.proposals().pending,
    )
    counter(
      'etcd_server_proposals_failed_total',
      'Proposals that were not committed in time.',
      () => store.status.proposals().failed,
    )
    counter(
      'metastore_memory_budget_resets_total',
      'Streams that were reset with unread responses.',
      () => store.budget.responses.resetCount,
    )
    counter(
      'etcd_server_leader_changes_seen_total',
      'Leader changes seen since startup.',
      () => work.leaderChanges,
    )
    counter(
      'metastore_log_lines_dropped_total',
      'Log lines dropped because an output was full or broken.',
      () => logCounts.droppedLines,
    )
    counter(
      'metastore_audit_lines_dropped_total',
      'Audit lines dropped because the audit log was slow, full or broken.',
      () => logCounts.droppedAuditLines,
    )
    counter('etcd_server_health_success', 'Successful /health checks.', () => work.healthy)
    counter('etcd_server_health_failures', 'Failed /health checks.', () => work.unhealthy)
  }

  #addConnections(): void {
    const { connections } = this.#sources.work
    const samples = (field: 'open' | 'max' | 'rejected') => () =>
      [...connections].map(([listener, limit]) => ({ labels: { listener }, value: limit[field] }))
    const gauge = this.#adder('gauge')
    const counter = this.#adder('counter')
    gauge('metastore_connections', 'Open incoming connections.', samples('open'))
    gauge('metastore_connections_limit', 'Maximum number of incoming connections.', samples('max'))
    counter(
      'metastore_connections_rejected_total',
      'Connections closed because of the limit.',
      samples('rejected'),
    )
  }

  #addStorage(): void {
    const { store } = this.#sources
    const gauge = this.#adder('gauge')
    const storage = () => store.storageStatus()
    gauge(
      'etcd_mvcc_db_total_size_in_bytes',
      'Quota usage in bytes or, without a quota, the size of the data on disk.',
      () => reportedSizes(storage()).totalBytes,
    )
    gauge(
      'etcd_mvcc_db_total_size_in_use_in_bytes',
      'Quota usage in bytes or, without a quota, the size of the data in use.',
      () => reportedSizes(storage()).inUseBytes,
    )
    gauge(
      'metastore_db_size_bytes',
      'Size of the data on disk, in bytes.',
      () => storage().totalBytes,
    )
    // Alert rules divide by the quota, so report +Inf instead of 0 when there is none.
    gauge('etcd_server_quota_backend_bytes', 'Storage quota in bytes, or +Inf if unlimited.', () =>
      storage().quotaBytes > 0 ? storage().quotaBytes : Number.POSITIVE_INFINITY,
    )
    // A scrape needs no login, so it must not name prefixes that need one.
    const quotas = (): readonly QuotaStatus[] => {
      const all = store.rules.quotas()
      return store.auth.status(asProgram).enabled ? [unnamedQuota(all)] : all
    }
    for (const each of quotaGauges) {
      gauge(each.name, each.help, () => quotaSamples(quotas(), each))
    }
    gauge('etcd_debugging_mvcc_keys_total', 'Number of keys.', () => store.status.keyCount)
    gauge(
      'etcd_debugging_mvcc_compact_revision',
      'Revision of the last compaction.',
      () => store.status.compactedRevision,
    )
    gauge('metastore_leases', 'Active leases.', () => storage().leases)
    gauge('metastore_backup_age_seconds', 'Age of the latest scheduled backup.', () => {
      const { lastBackupMs } = this.#sources.statuses.backups()
      return lastBackupMs === undefined ? [] : [{ value: (Date.now() - lastBackupMs) / 1000 }]
    })
    gauge('metastore_backup_encrypted', 'Whether this member encrypts its backups.', () => {
      const { isEncrypted } = this.#sources.statuses.backups()
      return isEncrypted === undefined ? [] : [{ value: Number(isEncrypted) }]
    })
    gauge(
      'etcd_debugging_mvcc_current_revision',
      'Current store revision.',
      () => store.header().revision,
    )
    gauge(
      'etcd_debugging_mvcc_watch_stream_total',
      'Open watch streams.',
      () => store.watchStatus().streams,
    )
    gauge(
      'etcd_debugging_mvcc_watcher_total',
      'Active watchers.',
      () => store.watchStatus().watchers,
    )
    gauge(
      'etcd_debugging_mvcc_slow_watcher_total',
      'Watchers that lag behind the current revision.',
      () => store.watchStatus().behind,
    )
  }

  #addArchive(): void {
    const gauge = this.#adder('gauge')
    const counter = this.#adder('counter')
    const samples = (read: (status: ArchiveStatus) => number) => () => {
      const status = this.#sources.statuses.backups().archive
      return status === undefined ? [] : [{ value: read(status) }]
    }
    gauge(
      'metastore_archive_lag_seconds',
      'Age of the oldest change that continuous backup has not archived, or 0.',
      samples(({ lagMs }) => lagMs / 1000),
    )
    gauge(
      'metastore_archive_revision',
      'Last archived revision.',
      samples(({ archivedRevision }) => archivedRevision),
    )
    gauge(
      'metastore_archive_is_writer',
      'Whether this member writes the archive.',
      samples(({ writing }) => Number(writing)),
    )
    counter(
      'metastore_archive_failures_total',
      'Failed attempts to write the archive.',
      samples(({ failures }) => failures),
    )
    counter(
      'metastore_archive_gaps_total',
      'Gaps left in the archive.',
      samples(({ gaps }) => gaps),
    )
  }

  #addMemory(): void {
    const gauge = this.#adder('gauge')
    const memory = () => this.#sources.store.status.memory()
    gauge(
      'metastore_memory_available_bytes',
      'Memory available to the process.',
      () => memory().availableBytes,
    )
    const budget = () => this.#sources.store.budget
    gauge(
      'metastore_memory_budget_bytes',
      'Memory for requests in flight.',
      () => budget().capacity,
    )
    gauge('metastore_memory_budget_used_bytes', 'The part of it in use.', () => budget().used)
    gauge(
      'metastore_memory_budget_waiting_requests',
      'Requests that wait for memory.',
      () => budget().waitingCount,
    )
    gauge(
      'metastore_memory_data_bytes',
      'Estimated memory that grows with the data.',
      () => memory().usedBytes,
    )
    gauge(
      'metastore_memory_data_limit_bytes',
      'Data memory at which NOSPACE is raised.',
      () => memory().budgetBytes,
    )
    gauge(
      'metastore_memory_history_bytes',
      'Data memory that a compaction would free.',
      () => memory().historyBytes,
    )
    gauge(
      'metastore_memory_alarms',
      'Members that raised NOSPACE for lack of memory.',
      () => memory().alarms,
    )
    gauge(
      'metastore_history_needs_compaction',
      'Whether history dominates memory (1) or not (0); set --auto-compaction-retention.',
      () => Number(memory().needsCompaction),
    )
  }

  #addOperations(): void {
    const { operations } = this.#sources.store
    const counter = this.#adder('counter')
    counter('etcd_mvcc_put_total', 'Puts applied.', () => operations.puts)
    counter('etcd_mvcc_delete_total', 'Deletes applied.', () => operations.deletes)
    counter('etcd_mvcc_range_total', 'Range reads served.', () => operations.ranges)
    counter(
      'etcd_mvcc_txn_total',
      'Transactions with multiple operations.',
      () => operations.transactions,
    )
    const lease = 'etcd_debugging_lease'
    counter(`${lease}_granted_total`, 'Leases granted.', () => operations.succeeded('leaseGrant'))
    counter(`${lease}_revoked_total`, 'Leases revoked.', () => operations.succeeded('leaseRevoke'))
    counter(
      `${lease}_renewed_total`,
      'Lease keepalives handled by this member.',
      () => operations.keepAlives,
    )
    counter('etcd_server_slow_apply_total', 'Commands that took over 100 ms to apply.', () =>
      operations.applyDurations.reduce((sum, { seconds }) => sum + seconds.countAbove(0.1), 0),
    )
    const { unary, stream } = this.#sources.work.clientRequests
    counter('etcd_server_client_requests_total', 'Client requests by client API version.', () =>
      Object.entries({ unary, stream }).flatMap(([type, versions]) =>
        [...versions].map(([version, value]) => ({
          labels: { type, client_api_version: version },
          value,
        })),
      ),
    )
    const apply = 'etcd_server_apply_duration_seconds'
    this.#adder('histogram')(apply, 'Apply latency in seconds.', () =>
      operations.applyDurations.flatMap(({ kind, succeeded, seconds }) => {
        const op = kind.charAt(0).toUpperCase() + kind.slice(1)
        return samplesOf(apply, seconds, { version: 'v3', op, success: String(succeeded) })
      }),
    )
  }

  #addTopics(): void {
    const { topics } = this.#sources.work
    const counter = this.#adder('counter')
    counter(
      'metastore_topics_created_total',
      'Topics created through this member.',
      () => topics.created,
    )
    counter(
      'metastore_topics_deleted_total',
      'Topics deleted through this member.',
      () => topics.deleted,
    )
    counter(
      'metastore_partitions_deleted_total',
      'Partitions of the topics deleted through this member.',
      () => topics.partitionsDeleted,
    )
    const groups = 'metastore_partition_groups'
    this.#adder('gauge')(
      groups,
      'Partition replicas running on this member.',
      () => topics.groupsRunning,
    )
    counter(`${groups}_started_total`, 'Partition replicas started.', () => topics.groupsStarted)
    counter(`${groups}_stopped_total`, 'Partition replicas removed.', () => topics.groupsStopped)
    counter(
      'metastore_topics_backup_failures_total',
      'Failed backups of topic metadata.',
      () => topics.backupFailures,
    )
    const wait = 'metastore_topic_leader_wait_seconds'
    this.#adder('histogram')(wait, 'Time until every partition of a new topic has a leader.', () =>
      samplesOf(wait, topics.leaderWaits),
    )
  }

  #addPartitionHealth(): void {
    const { topics } = this.#sources.work
    const gauge = this.#adder('gauge')
    gauge(
      'metastore_partitions_offline',
      'Partitions in the cluster without a working leader or majority.',
      () => topics.unhealthy().offline,
    )
    gauge(
      'metastore_partitions_under_replicated',
      'Partitions in the cluster with a replica that is down or impaired.',
      () => topics.unhealthy().underReplicated,
    )
    gauge(
      'metastore_partitions_rebuilding',
      'Partitions in the cluster with a replica that is being rebuilt.',
      () => topics.unhealthy().rebuilding,
    )
    gauge(
      'metastore_partitions_lost',
      'Partitions in the cluster that have lost data and cannot be rebuilt.',
      () => topics.unhealthy().lost,
    )
  }

  #addHistograms(): void {
    const { work } = this.#sources
    const histogram = this.#adder('histogram')
    const log = 'etcd_disk_wal_fsync_duration_seconds'
    histogram(log, 'WAL fsync latency in seconds.', () => samplesOf(log, work.logSyncs))
    const engine = 'etcd_disk_backend_commit_duration_seconds'
    histogram(engine, 'Storage engine commit latency in seconds.', () =>
      samplesOf(engine, work.engineCommits),
    )
    const roundTrip = 'etcd_network_peer_round_trip_time_seconds'
    histogram(roundTrip, 'Peer round-trip time in seconds.', () =>
      [...work.peers].flatMap(([id, { roundTrips }]) =>
        samplesOf(roundTrip, roundTrips, { To: toHexId(id) }),
      ),
    )
    const countPeers = (
      name: string,
      help: string,
      label: 'From' | 'To',
      field: NumberField<PeerCounts>,
    ) =>
      this.#adder('counter')(name, help, () =>
        [...work.peers].map(([id, counts]) => ({
          labels: { [label]: toHexId(id) },
          value: counts[field],
        })),
      )
    const network = 'etcd_network_peer'
    countPeers(
      `${network}_sent_failures_total`,
      'Peer messages that could not be sent.',
      'To',
      'failures',
    )
    countPeers(`${network}_sent_bytes_total`, 'Bytes sent to peers.', 'To', 'sentBytes')
    countPeers(
      `${network}_received_bytes_total`,
      'Bytes received from peers.',
      'From',
      'receivedBytes',
    )
  }

  #addCalls(): void {
    const methods = [...this.#sources.calls.methods()].map((counted) => ({
      counts: counted.counts,
      sharedLabels: labelsOf(counted),
    }))
    const counter = this.#adder('counter')
    const addCounts = (name: string, help: string, field: NumberField<CallCounts>) =>
      counter(name, help, () =>
        methods.map(({ counts, sharedLabels }) => ({ sharedLabels, value: counts[field] })),
      )
    const addSum = (name: string, help: string, field: NumberField<CallCounts>) =>
      counter(name, help, () => methods.reduce((sum, { counts }) => sum + counts[field], 0))
    addSum(
      'etcd_network_client_grpc_received_bytes_total',
      'Bytes received from gRPC clients.',
      'receivedBytes',
    )
    addSum('etcd_network_client_grpc_sent_bytes_total', 'Bytes sent to gRPC clients.', 'sentBytes')
    addCounts('grpc_server_started_total', 'RPCs started.', 'started')
    addCounts(
      'grpc_server_msg_received_total',
      'Messages received from gRPC clients.',
      'receivedMessages',
    )
    addCounts('grpc_server_msg_sent_total', 'Messages sent to gRPC clients.', 'sentMessages')
    // Omit error codes that have never occurred. With 17 codes per method, they would dominate the
    // output.
    counter('grpc_server_handled_total', 'RPCs completed, by status code.', () =>
      methods.flatMap(({ counts, sharedLabels }) =>
        counts.ended.flatMap((value, code) =>
          value === 0 && code !== 0
            ? []
            : { sharedLabels, labels: { grpc_code: codeNames.get(code) ?? String(code) }, value },
        ),
      ),
    )
    const seconds = 'grpc_server_handling_seconds'
    const timed = methods.filter(({ counts }) => counts.seconds !== undefined)
    if (timed.length === 0) return
    this.#adder('histogram')(seconds, 'RPC latency in seconds.', () =>
      timed.flatMap(({ counts, sharedLabels }) =>
        counts.seconds === undefined ? [] : samplesOf(seconds, counts.seconds, sharedLabels),
      ),
    )
  }

  /**
   * Returns a function that registers metric families of one type, which are read on each scrape.
   */
  #adder(type: 'gauge' | 'counter' | 'histogram') {
    return (name: string, help: string, read: () => Reading | Promise<Reading>): void => {
      const get = async () => {
        const found = await read()
        const values = typeof found === 'number' ? [{ value: found }] : found
        return { name, help, type, values, aggregator: 'sum' }
      }
      // The registry uses only these members of the Metric type.
      this.#registry.registerMetric({ name, get } as unknown as Metric)
    }
  }
}

let processRegistry: Registry | undefined

/**
 * Process metrics: CPU time, memory, file descriptors and event loop lag. All members in a process
 * share them, because the library cannot stop collecting once it has started. Its default registry
 * belongs to the embedding program.
 */
function processMetrics(): Registry {
  // The library needs this global, which Jest's jsdom environment lacks. It is added only on a
  // scrape, because React and others schedule their work differently once it exists.
  addMissing(globalThis, { setImmediate })
  if (processRegistry === undefined) {
    processRegistry = new Registry()
    collectDefaultMetrics({ register: processRegistry })
  }
  return processRegistry
}

function labelsOf({ method }: CountedMethod): Labels {
  const [, service = '', name = ''] = method.path.split('/')
  return { grpc_method: name, grpc_service: service, grpc_type: method.kind.replace('-', '_') }
}

const noLabels: Labels = {}

/** Prometheus buckets are cumulative. */
function samplesOf(
  name: string,
  { bounds, counts, sum }: Histogram,
  sharedLabels: Labels = noLabels,
): Sample[] {
  const samples: Sample[] = []
  let count = 0
  for (const [at, inClass] of counts.entries()) {
    count += inClass
    const bound = bounds[at]
    const le = bound === undefined ? '+Inf' : String(bound)
    samples.push({ metricName: `${name}_bucket`, sharedLabels, labels: { le }, value: count })
  }
  samples.push({ metricName: `${name}_sum`, sharedLabels, value: sum })
  samples.push({ metricName: `${name}_count`, sharedLabels, value: count })
  return samples
}
