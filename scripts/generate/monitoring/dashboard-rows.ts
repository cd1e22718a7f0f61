/** Selects the members of the cluster that is chosen at the top of the dashboard. */
export const cluster = 'job="$job", namespace=~"$namespace"'

export interface Graph {
  readonly title: string
  readonly description: string
  /** A Grafana unit ID. */
  readonly unit: 'short' | 'bytes' | 'Bps' | 's' | 'ops' | 'percentunit'
  /** PromQL by legend. */
  readonly queries: Readonly<Record<string, string>>
}

const gauge = (name: string, labels = '') => `${name}{${cluster}${labels && `, ${labels}`}}`
const rate = (name: string, labels = '') => `rate(${gauge(name, labels)}[$__rate_interval])`
const p99 = (name: string) =>
  `histogram_quantile(0.99, sum by (instance, le) (${rate(`${name}_bucket`)}))`

/** A single query is drawn as one line per member. */
function graph(
  title: string,
  unit: Graph['unit'],
  description: string,
  queries: string | Graph['queries'],
): Graph {
  const byLegend = typeof queries === 'string' ? { '{{instance}}': queries } : queries
  return { title, unit, description, queries: byLegend }
}

const leader = [
  graph('Leader', 'short', '1 on the member that is the leader.', gauge('etcd_server_is_leader')),
  graph(
    'Leader changes per hour',
    'short',
    'Restarts cause a few. More point to a slow disk, network or event loop.',
    `round(increase(${gauge('etcd_server_leader_changes_seen_total')}[1h]))`,
  ),
  graph('Proposals', 'short', 'Writes that wait for a majority, or for being applied.', {
    '{{instance}} pending': gauge('etcd_server_proposals_pending'),
    '{{instance}} not applied': `${gauge('etcd_server_proposals_committed_total')} - ${gauge('etcd_server_proposals_applied_total')}`,
  }),
]

const serverErrors = 'Unknown|Internal|Unavailable|DataLoss|DeadlineExceeded|ResourceExhausted'

const traffic = [
  graph('Requests', 'ops', 'Requests per second, for the methods that have been used.', {
    '{{grpc_method}}': `sum by (grpc_method) (${rate('grpc_server_started_total')} and ${gauge('grpc_server_started_total')} > 0)`,
  }),
  graph(
    'Failed requests',
    'ops',
    'Unary requests that failed because of the server or a limit, and writes that timed out.',
    {
      // A status has no series until a request has returned it.
      requests: `sum(${rate('grpc_server_handled_total', `grpc_type="unary", grpc_code=~"${serverErrors}"`)}) or 0 * sum(${rate('grpc_server_handled_total')})`,
      proposals: `sum(${rate('etcd_server_proposals_failed_total')})`,
    },
  ),
  graph('Key operations', 'ops', 'Every member applies each write, which is counted once here.', {
    reads: `sum(${rate('etcd_mvcc_range_total')})`,
    puts: `max(${rate('etcd_mvcc_put_total')})`,
    deletes: `max(${rate('etcd_mvcc_delete_total')})`,
  }),
  graph('Network', 'Bps', 'Traffic of all members.', {
    'from clients': `sum(${rate('etcd_network_client_grpc_received_bytes_total')})`,
    'to clients': `sum(${rate('etcd_network_client_grpc_sent_bytes_total')})`,
    'between members': `sum(${rate('etcd_network_peer_sent_bytes_total')})`,
  }),
  graph(
    'Client connections',
    'short',
    'Open connections to the client URLs.',
    gauge('metastore_connections', 'listener="client"'),
  ),
  graph('Watchers and leases', 'short', 'A slow watcher lags behind the current revision.', {
    watchers: `sum(${gauge('etcd_debugging_mvcc_watcher_total')})`,
    'slow watchers': `sum(${gauge('etcd_debugging_mvcc_slow_watcher_total')})`,
    leases: `max(${gauge('metastore_leases')})`,
  }),
]

const latency = [
  graph(
    'WAL fsync (p99)',
    's',
    'Every write waits for an fsync on a majority of the members.',
    p99('etcd_disk_wal_fsync_duration_seconds'),
  ),
  graph(
    'Peer round trip (p99)',
    's',
    'Every write and linearizable read waits for a round trip.',
    p99('etcd_network_peer_round_trip_time_seconds'),
  ),
  graph(
    'Apply (p99)',
    's',
    'Time to apply a committed write.',
    p99('etcd_server_apply_duration_seconds'),
  ),
  graph(
    'Storage commit (p99)',
    's',
    'Time to write a batch to the storage engine.',
    p99('etcd_disk_backend_commit_duration_seconds'),
  ),
  graph(
    'Event loop lag (p99)',
    's',
    'Delay of all work on a member. It is sampled every 10 ms, so that is its minimum.',
    gauge('nodejs_eventloop_lag_p99_seconds'),
  ),
  graph(
    'CPU time',
    'percentunit',
    '100% is one core. `metastore top` shows which clients cause the load.',
    rate('process_cpu_seconds_total'),
  ),
]

const storage = [
  graph('Data on disk', 'bytes', 'Keys and their history.', gauge('metastore_db_size_bytes')),
  graph(
    'Quota used',
    'percentunit',
    'Writes are rejected at 100%. Always 0 without a quota.',
    `${gauge('etcd_mvcc_db_total_size_in_bytes')} / ${gauge('etcd_server_quota_backend_bytes')}`,
  ),
  graph('Prefix quotas used', 'percentunit', 'Writes that add to a prefix are rejected at 100%.', {
    '{{prefix}}': `max by (prefix) (${gauge('metastore_prefix_quota_used_bytes')} / ${gauge('metastore_prefix_quota_bytes')})`,
  }),
  graph('Keys and history', 'short', 'History grows until it is compacted.', {
    keys: `max(${gauge('etcd_debugging_mvcc_keys_total')})`,
    'revisions of history': `max(${gauge('etcd_debugging_mvcc_current_revision')} - clamp_min(${gauge('etcd_debugging_mvcc_compact_revision')}, 0))`,
  }),
]

const memory = [
  graph('Process memory', 'bytes', 'Resident memory.', gauge('process_resident_memory_bytes')),
  graph(
    'Data limit used',
    'percentunit',
    'Writes are rejected at 100%. A compaction frees the part that is history.',
    {
      '{{instance}}': `${gauge('metastore_memory_data_bytes')} / ${gauge('metastore_memory_data_limit_bytes')}`,
      history: `max(${gauge('metastore_memory_history_bytes')} / ${gauge('metastore_memory_data_limit_bytes')})`,
    },
  ),
  graph(
    'Request budget used',
    'percentunit',
    'Memory for requests in flight. Requests wait at 100%.',
    `${gauge('metastore_memory_budget_used_bytes')} / ${gauge('metastore_memory_budget_bytes')}`,
  ),
]

const backups = [
  graph('Age of the newest backup', 's', 'Empty without --backup-directory.', {
    age: `min(${gauge('metastore_backup_age_seconds')})`,
  }),
  graph(
    'Continuous backup lag',
    's',
    'Age of the oldest change that is not archived. Empty without a continuous backup.',
    { lag: `max(${gauge('metastore_archive_lag_seconds')})` },
  ),
  graph(
    'Continuous backup errors per hour',
    'short',
    'A failed write is retried. The revisions of a gap cannot be restored.',
    {
      'failed writes': `round(sum(increase(${gauge('metastore_archive_failures_total')}[1h])))`,
      gaps: `round(sum(increase(${gauge('metastore_archive_gaps_total')}[1h])))`,
    },
  ),
]

const topics = [
  graph('Unhealthy partitions', 'short', 'A partition can be in several of these states.', {
    lost: `max(${gauge('metastore_partitions_lost')})`,
    offline: `max(${gauge('metastore_partitions_offline')})`,
    'under-replicated': `max(${gauge('metastore_partitions_under_replicated')})`,
    rebuilding: `max(${gauge('metastore_partitions_rebuilding')})`,
  }),
  graph('Replicas', 'short', 'Running partition replicas.', gauge('metastore_partition_groups')),
  graph('Topic requests', 'ops', 'One request can carry many records.', {
    '{{grpc_method}}': `sum by (grpc_method) (${rate('grpc_server_started_total', 'grpc_service="metastore.v1.Topics"')})`,
  }),
]

/** The graphs below the problems, by row title. */
export const rows: Readonly<Record<string, readonly Graph[]>> = {
  Leader: leader,
  Traffic: traffic,
  Latency: latency,
  Storage: storage,
  Memory: memory,
  Backups: backups,
  Topics: topics,
}
