import { collectDefaultMetrics, type Metric, Registry, register } from 'prom-client'
import { statusNumbers } from '../api/index.js'
import type { Histogram } from '../base/histogram.js'
import { toHexId } from '../base/ids.js'
import { logCounts } from '../base/logger.js'
import type { CallCounts } from '../rpc/call-counts.js'
import type { CallStarter, CountedMethod } from '../rpc/host.js'
import type { ReplicatedStore } from '../store/index.js'
import type { Exchange } from './exchange.js'
import type { PeerCounts, WorkCounts } from './work-counts.js'

export interface MetricsSources {
  readonly store: Pick<
    ReplicatedStore,
    | 'getRaftStatus'
    | 'storageStatus'
    | 'watchStatus'
    | 'header'
    | 'clusterVersion'
    | 'proposals'
    | 'operations'
    | 'keyCount'
    | 'compactedRevision'
  >
  readonly versions: { readonly api: string }
  readonly calls: Pick<CallStarter, 'methods'>
  readonly work: WorkCounts
}

type Labels = Readonly<Record<string, string>>

interface Sample {
  readonly labels?: Labels
  /** The library keeps the text of these, as long as the object is the same. */
  readonly sharedLabels?: Labels
  readonly value: number
  /** Default: the name of the family. */
  readonly metricName?: string
}

/** As etcd has it, and some scrapers compare it. */
const contentType = 'text/plain; version=0.0.4; charset=utf-8; escaping=underscores'

/** What gRPC calls its status codes, by their numbers. */
const codeNames: ReadonlyMap<number, string> = new Map([
  [0, 'OK'],
  ...Object.entries(statusNumbers).map(([name, code]): [number, string] => [code, name]),
])

/**
 * `/metrics`, with etcd's names, types and labels. Nothing is counted twice: a scrape reads what the member knows or
 * counts anyway.
 */
export class MetricsPage {
  readonly #registry = new Registry()
  readonly #sources: MetricsSources

  constructor(sources: MetricsSources) {
    this.#sources = sources
    this.#addRaft()
    this.#addStorage()
    this.#addOperations()
    this.#addTopics()
    this.#addHistograms()
    this.#addCalls()
    this.#addConnections()
  }

  async serve(exchange: Exchange): Promise<void> {
    const registry = Registry.merge([this.#registry, processMetrics()])
    exchange.respond(200, { 'content-type': contentType }, await registry.metrics())
  }

  #addRaft(): void {
    const { store, versions, work } = this.#sources
    const raft = () => store.getRaftStatus()
    const gauge = this.#adder('gauge')
    const counter = this.#adder('counter')
    gauge('etcd_server_has_leader', 'Whether a leader is known.', () =>
      Number(raft().leaderId !== 0n),
    )
    gauge('etcd_server_is_leader', 'Whether this member leads.', () =>
      Number(raft().state === 'leader'),
    )
    gauge('etcd_server_is_learner', 'Whether this member has no vote.', () =>
      Number(raft().state === 'learner'),
    )
    gauge('etcd_server_id', 'The id of this member.', () => [
      { labels: { server_id: toHexId(raft().nodeId) }, value: 1 },
    ])
    gauge('etcd_server_version', "The level of etcd's API.", () => [
      { labels: { server_version: versions.api }, value: 1 },
    ])
    gauge('etcd_cluster_version', 'The lowest such level among the members.', () => {
      const version = store.clusterVersion()?.replace(/\.\d+$/, '')
      return version === undefined ? [] : [{ labels: { cluster_version: version }, value: 1 }]
    })
    gauge('etcd_server_proposals_committed_total', 'The last committed index.', () => raft().commit)
    gauge('etcd_server_proposals_applied_total', 'The last applied index.', () => raft().applied)
    gauge(
      'etcd_server_proposals_pending',
      'Writes that wait for their commit.',
      () => store.proposals().pending,
    )
    counter(
      'etcd_server_proposals_failed_total',
      'Writes that were not committed in time.',
      () => store.proposals().failed,
    )
    counter(
      'etcd_server_leader_changes_seen_total',
      'New leaders since the start.',
      () => work.leaderChanges,
    )
    counter(
      'metastore_log_lines_dropped_total',
      'Log lines dropped because an output was full or broken.',
      () => logCounts.droppedLines,
    )
    counter('etcd_server_health_success', 'Times that /health said yes.', () => work.healthy)
    counter('etcd_server_health_failures', 'Times that /health said no.', () => work.unhealthy)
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
      'What the data takes on the disk.',
      () => storage().totalBytes,
    )
    gauge(
      'etcd_mvcc_db_total_size_in_use_in_bytes',
      'The part of it that is in use.',
      () => storage().inUseBytes,
    )
    // Rules for alerts divide by the quota: without one they find that there is room for ever.
    gauge('etcd_server_quota_backend_bytes', 'What may be stored; +Inf: there is no quota.', () =>
      storage().quotaBytes > 0 ? storage().quotaBytes : Number.POSITIVE_INFINITY,
    )
    gauge('etcd_debugging_mvcc_keys_total', 'Keys that there are.', () => store.keyCount)
    gauge(
      'etcd_debugging_mvcc_compact_revision',
      'The last compaction.',
      () => store.compactedRevision,
    )
    gauge('metastore_leases', 'Leases that have not ended.', () => storage().leases)
    gauge('metastore_backup_age_seconds', 'How old the newest backup by schedule is.', () => {
      const { lastBackupMs } = this.#sources.work
      return lastBackupMs === undefined ? [] : [{ value: (Date.now() - lastBackupMs) / 1000 }]
    })
    gauge(
      'etcd_debugging_mvcc_current_revision',
      'The current revision.',
      () => store.header().revision,
    )
    gauge(
      'etcd_debugging_mvcc_watch_stream_total',
      'Open streams of watches.',
      () => store.watchStatus().streams,
    )
    gauge('etcd_debugging_mvcc_watcher_total', 'Open watches.', () => store.watchStatus().watchers)
    gauge(
      'etcd_debugging_mvcc_slow_watcher_total',
      'Watches that are behind.',
      () => store.watchStatus().behind,
    )
  }

  #addOperations(): void {
    const { operations } = this.#sources.store
    const counter = this.#adder('counter')
    counter('etcd_mvcc_put_total', 'Puts applied.', () => operations.puts)
    counter('etcd_mvcc_delete_total', 'Deletions applied.', () => operations.deletes)
    counter('etcd_mvcc_range_total', 'Ranges read.', () => operations.ranges)
    counter(
      'etcd_mvcc_txn_total',
      'Transactions of several operations.',
      () => operations.transactions,
    )
    const lease = 'etcd_debugging_lease'
    counter(`${lease}_granted_total`, 'Leases granted.', () => operations.succeeded('leaseGrant'))
    counter(`${lease}_revoked_total`, 'Leases revoked.', () => operations.succeeded('leaseRevoke'))
    counter(`${lease}_renewed_total`, 'Keepalives taken here.', () => operations.keepAlives)
    counter('etcd_server_slow_apply_total', 'Commands that took over 0.1 s to be applied.', () =>
      operations.applyDurations.reduce((sum, { seconds }) => sum + seconds.countAbove(0.1), 0),
    )
    const { unary, stream } = this.#sources.work.clientRequests
    counter('etcd_server_client_requests_total', 'Calls by the version that clients name.', () =>
      Object.entries({ unary, stream }).flatMap(([type, versions]) =>
        [...versions].map(([version, value]) => ({
          labels: { type, client_api_version: version },
          value,
        })),
      ),
    )
    const apply = 'etcd_server_apply_duration_seconds'
    this.#adder('histogram')(apply, 'How long commands took to be applied.', () =>
      operations.applyDurations.flatMap(({ kind, succeeded, seconds }) => {
        const op = kind.charAt(0).toUpperCase() + kind.slice(1)
        return samplesOf(apply, seconds, { version: 'v3', op, success: String(succeeded) })
      }),
    )
  }

  #addTopics(): void {
    const { topics } = this.#sources.work
    const counter = this.#adder('counter')
    counter('metastore_topics_created_total', 'Topics created here.', () => topics.created)
    counter('metastore_topics_deleted_total', 'Topics deleted here.', () => topics.deleted)
    counter(
      'metastore_partitions_deleted_total',
      'The partitions of these.',
      () => topics.partitionsDeleted,
    )
    const groups = 'metastore_partition_groups'
    this.#adder('gauge')(groups, 'Partitions that run here.', () => topics.groupsRunning)
    counter(`${groups}_started_total`, 'Partitions started here.', () => topics.groupsStarted)
    counter(`${groups}_stopped_total`, 'Partitions removed here.', () => topics.groupsStopped)
    counter(
      'metastore_topics_backup_failures_total',
      'Failures of the copy of the records of topics.',
      () => topics.backupFailures,
    )
    const wait = 'metastore_topic_leader_wait_seconds'
    this.#adder('histogram')(wait, 'Until all partitions of a new topic had leaders.', () =>
      samplesOf(wait, topics.leaderWaits),
    )
  }

  #addHistograms(): void {
    const { work } = this.#sources
    const histogram = this.#adder('histogram')
    const log = 'etcd_disk_wal_fsync_duration_seconds'
    histogram(log, 'Until a write to the log was on the disk.', () => samplesOf(log, work.logSyncs))
    const engine = 'etcd_disk_backend_commit_duration_seconds'
    histogram(engine, 'Until a batch of the engine was on the disk.', () =>
      samplesOf(engine, work.engineCommits),
    )
    const roundTrip = 'etcd_network_peer_round_trip_time_seconds'
    histogram(roundTrip, 'To another member and back.', () =>
      [...work.peers].flatMap(([id, { roundTrips }]) =>
        samplesOf(roundTrip, roundTrips, { To: toHexId(id) }),
      ),
    )
    const countPeers = (
      name: string,
      help: string,
      label: 'From' | 'To',
      read: (counts: PeerCounts) => number,
    ) =>
      this.#adder('counter')(name, help, () =>
        [...work.peers].map(([id, counts]) => ({
          labels: { [label]: toHexId(id) },
          value: read(counts),
        })),
      )
    const network = 'etcd_network_peer'
    countPeers(
      `${network}_sent_failures_total`,
      'Messages that were not sent.',
      'To',
      ({ failures }) => failures,
    )
    countPeers(
      `${network}_sent_bytes_total`,
      'Bytes to other members.',
      'To',
      ({ sentBytes }) => sentBytes,
    )
    countPeers(
      `${network}_received_bytes_total`,
      'Bytes from other members.',
      'From',
      ({ receivedBytes }) => receivedBytes,
    )
  }

  #addCalls(): void {
    const methods = [...this.#sources.calls.methods()].map((counted) => ({
      counts: counted.counts,
      sharedLabels: labelsOf(counted),
    }))
    const counter = this.#adder('counter')
    const addCounts = (name: string, help: string, read: (counts: CallCounts) => number) =>
      counter(name, help, () =>
        methods.map(({ counts, sharedLabels }) => ({ sharedLabels, value: read(counts) })),
      )
    const addSum = (name: string, help: string, read: (counts: CallCounts) => number) =>
      counter(name, help, () => methods.reduce((sum, { counts }) => sum + read(counts), 0))
    addSum(
      'etcd_network_client_grpc_received_bytes_total',
      'Bytes of requests.',
      ({ receivedBytes }) => receivedBytes,
    )
    addSum(
      'etcd_network_client_grpc_sent_bytes_total',
      'Bytes of responses.',
      ({ sentBytes }) => sentBytes,
    )
    addCounts('grpc_server_started_total', 'Calls begun.', ({ started }) => started)
    addCounts(
      'grpc_server_msg_received_total',
      'Messages of clients.',
      ({ receivedMessages }) => receivedMessages,
    )
    addCounts(
      'grpc_server_msg_sent_total',
      'Messages to clients.',
      ({ sentMessages }) => sentMessages,
    )
    // Each method could end in 17 ways. Those that have never occurred would be most of the page.
    counter('grpc_server_handled_total', 'Calls ended, by their status.', () =>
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
    this.#adder('histogram')(seconds, 'How long calls took.', () =>
      timed.flatMap(({ counts, sharedLabels }) =>
        counts.seconds === undefined ? [] : samplesOf(seconds, counts.seconds, sharedLabels),
      ),
    )
  }

  /** Adds families of one type, which are read anew for each scrape. */
  #adder(type: 'gauge' | 'counter' | 'histogram') {
    return (name: string, help: string, read: () => number | readonly Sample[]): void => {
      const get = async () => {
        const found = read()
        const values = typeof found === 'number' ? [{ value: found }] : found
        return { name, help, type, values, aggregator: 'sum' }
      }
      // A registry calls no more of a metric than this, though its type promises more.
      this.#registry.registerMetric({ name, get } as unknown as Metric)
    }
  }
}

/**
 * Processor time, memory and files of the process, and how late its event loop is. All members in the process share them:
 * the library begins to watch the process, and has no way to end that.
 */
function processMetrics(): Registry {
  if (register.getSingleMetric('process_cpu_seconds_total') === undefined) collectDefaultMetrics()
  return register
}

function labelsOf({ method }: CountedMethod): Labels {
  const [, service = '', name = ''] = method.path.split('/')
  return { grpc_method: name, grpc_service: service, grpc_type: method.kind.replace('-', '_') }
}

const noLabels: Labels = {}

/** Prometheus wants to know how many values are at most as large as each bound. */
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
