import * as v from 'valibot'
import { advertisedUrls, type ListenUrl, listenUrls } from '../syntax/urls.js'
import {
  anyText,
  commaList,
  duration,
  durationOrZero,
  emptyOr,
  integer,
  oneOf,
  quotaBytes,
  readWith,
} from '../syntax/values.js'
import { type FeatureGate, featureGates } from './feature-gates.js'
import { listenerSettings } from './listener-settings.js'
import { securitySettings } from './security-settings.js'
import { type Setting, SettingGroup } from './setting.js'

const member = new SettingGroup('Member:')
const cluster = new SettingGroup('Cluster:')
const compaction = new SettingGroup('Compaction:')
const backups = new SettingGroup('Backups:')
const limits = new SettingGroup('Limits:')
const serving = new SettingGroup('Serving:')
const features = new SettingGroup('Features:')
const logging = new SettingGroup('Logging:')

const discoveryServiceNote =
  "For etcd's discovery service, which is not supported; ignored if the member already has data"

function discoverySetting(placeholder: string, description: string): Setting<string> {
  const schema = anyText()
  return cluster.setting({ placeholder, description, defaultText: '', defaultNote: 'none', schema })
}

const memberName = v.pipe(
  v.string(),
  v.regex(/^[^,=\p{Cc}]+$/u, 'must not be empty or contain a comma or an equals sign'),
)

/**
 * All settings, by flag name. Flag `a-b` maps to the variable `ETCD_A_B` and the configuration file
 * key `a-b`.
 */
export const settings = {
  name: member.setting<string>({
    placeholder: '<text>',
    description: 'Human-readable name of this member',
    defaultText: 'default',
    schema: memberName,
  }),
  'data-dir': member.path('Path to the data directory', '<name>.metastore'),
  'wal-dir': member.path(
    'Path to a dedicated directory for the write-ahead log',
    'the data directory',
  ),
  engine: member.setting<'memory' | 'level'>({
    placeholder: '<engine>',
    description:
      'Storage engine: "level" (LevelDB on disk) or "memory" (in memory, recovered from the write-ahead log)',
    defaultText: 'level',
    schema: oneOf(['memory', 'level']),
  }),
  'listen-client-urls': member.setting<readonly ListenUrl[]>({
    placeholder: '<urls>',
    description:
      'Comma-separated URLs to listen on for clients; port 0 picks a free port, and unix:///path listens on a Unix socket',
    defaultText: 'http://localhost:2379',
    schema: listenUrls(),
  }),
  'advertise-client-urls': member.setting<readonly ListenUrl[] | undefined>({
    placeholder: '<urls>',
    description: 'Comma-separated client URLs to advertise to the cluster and its clients',
    defaultText: '',
    defaultNote: "the listen URLs, with 0.0.0.0 replaced by this machine's address",
    schema: emptyOr(advertisedUrls()),
  }),
  'heartbeat-interval': member.setting<number>({
    placeholder: '<milliseconds>',
    description: 'Interval between Raft heartbeats',
    defaultText: '100',
    schema: integer(1, 10_000),
  }),
  'election-timeout': member.setting<number>({
    placeholder: '<milliseconds>',
    description:
      'Time without a heartbeat before a follower starts an election; at least 5 heartbeat intervals',
    defaultText: '1000',
    schema: integer(1, 50_000),
  }),
  'watch-progress-notify-interval': member.setting<number>({
    placeholder: '<duration>',
    description: 'Interval between progress notifications for idle watches that request them',
    defaultText: '10m',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  'listen-peer-urls': cluster.setting<readonly ListenUrl[] | undefined>({
    placeholder: '<urls>',
    description: 'Comma-separated URLs to listen on for peers',
    defaultText: '',
    defaultNote:
      'http://localhost:2380; a single-member cluster listens only once a member is added',
    schema: emptyOr(listenUrls()),
  }),
  'initial-advertise-peer-urls': cluster.setting<readonly ListenUrl[]>({
    placeholder: '<urls>',
    description:
      "Comma-separated peer URLs to advertise to the cluster; an initial member's ID is derived from them",
    defaultText: 'http://localhost:2380',
    schema: advertisedUrls(),
  }),
  'initial-cluster': cluster.setting<string>({
    placeholder: '<name=url,...>',
    description: 'Initial members and their peer URLs; ignored if the member already has data',
    defaultText: '',
    defaultNote: 'only this member',
    schema: anyText(),
  }),
  'initial-cluster-state': cluster.setting<InitialClusterState>({
    placeholder: '<state>',
    description:
      '"new" bootstraps a cluster; "existing" joins a cluster to which this member has been added',
    defaultText: 'new',
    schema: oneOf(['new', 'existing']),
  }),
  'initial-cluster-token': cluster.setting<string>({
    placeholder: '<text>',
    description: 'Token that gives clusters with the same peer URLs different IDs',
    defaultText: 'etcd-cluster',
    schema: anyText(),
  }),
  'discovery-srv': discoverySetting(
    '<domain>',
    'Domain whose SRV records list the initial members, instead of --initial-cluster',
  ),
  'discovery-srv-name': discoverySetting('<suffix>', 'Suffix of the SRV service name'),
  discovery: discoverySetting('<url>', discoveryServiceNote),
  'discovery-endpoints': { ...discoverySetting('<urls>', discoveryServiceNote), isList: true },
  'discovery-token': discoverySetting('<text>', discoveryServiceNote),
  'initial-election-tick-advance': cluster.boolean(
    true,
    'At startup, start an election after one heartbeat interval instead of a full election timeout; the first member of a new cluster starts one immediately',
  ),
  'max-learners': cluster.setting<number>({
    placeholder: '<count>',
    description: 'Maximum number of learners (non-voting members)',
    defaultText: '1',
    schema: integer(0, 100),
  }),
  'strict-reconfig-check': cluster.boolean(
    true,
    'Reject membership changes that could cause a loss of quorum',
  ),
  'auto-promote': cluster.boolean(false, 'Promote learners automatically once they have caught up'),
  'auto-replace': cluster.boolean(
    false,
    'Rejoin as a new member, as with --replace, if local data is lost or corrupt',
  ),
  'auto-replace-after': cluster.setting<number>({
    placeholder: '<duration>',
    description:
      'How long a member that lost its data must have been unreachable before --auto-replace replaces it',
    defaultText: '30s',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  replace: cluster.setting<string>({
    placeholder: '<name>',
    description:
      'Join the cluster in place of the named member, whose data is lost; ignored if this member already has data',
    defaultText: '',
    defaultNote: 'none',
    schema: anyText(),
  }),
  'force-new-cluster': cluster.boolean(
    false,
    'Remove all other members and keep the local data; use after a permanent loss of quorum. It applies once, until a start without it',
  ),
  'confirm-first-start': cluster.boolean(
    false,
    'Confirm that this member has never run, so that it can join while other members are down; use for a single start',
  ),
  'migrate-from-etcd': cluster.boolean(
    false,
    "Take over the data and membership of a stopped etcd cluster; set it on all members, with etcd's own flags",
  ),
  'corrupt-check-time': cluster.setting<number>({
    placeholder: '<duration>',
    description:
      "Interval between the leader's full corruption checks; 0s disables them and the check after startup",
    defaultText: '4h',
    schema: durationOrZero('must be a duration such as 4h or 30m, or 0s to disable'),
    fileNumberUnit: 'ns',
  }),
  'compact-hash-check-time': cluster.setting<number>({
    placeholder: '<duration>',
    description:
      'Interval at which the leader compares the hashes of the latest compaction across members',
    defaultText: '1m',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  'wait-cluster-ready-timeout': cluster.setting<number>({
    placeholder: '<duration>',
    description: 'Maximum time to wait for a leader at startup before listening for clients',
    defaultText: '5s',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  'snapshot-catchup-entries': cluster.setting<number>({
    placeholder: '<count>',
    description:
      'Number of log entries (up to 64 MiB) kept for slow followers. At 5000 or more, up to 256 MiB of WAL is also kept; a follower that is further behind receives a snapshot',
    defaultText: '10000',
    schema: integer(1, 10_000_000),
  }),
  'auto-compaction-mode': compaction.setting<'periodic' | 'revision'>({
    placeholder: '<mode>',
    description:
      'Unit of --auto-compaction-retention: "periodic" for time, "revision" for revisions',
    defaultText: 'periodic',
    schema: oneOf(['periodic', 'revision']),
  }),
  'auto-compaction-retention': compaction.setting<string>({
    placeholder: '<amount>',
    description:
      'History to retain: a duration or number of hours (periodic), or a number of revisions; 0 disables auto-compaction',
    defaultText: '0',
    schema: anyText(),
  }),
  'initial-auto-compaction-retention': compaction.setting<number>({
    placeholder: '<duration>',
    description:
      'History to retain without --auto-compaction-retention, only if this member created a new single-member cluster with this flag',
    defaultText: '0s',
    schema: durationOrZero('must be a duration such as 168h, or 0s to disable'),
  }),
  'early-compaction': compaction.setting<'off' | 'on' | 'new-cluster'>({
    placeholder: '<mode>',
    description:
      'Compact the oldest history, down to five minutes, when memory, disk or quota runs short: "on", "off", or "new-cluster" for only a cluster that was created with this flag and has a retention',
    defaultText: 'off',
    schema: oneOf(['off', 'on', 'new-cluster']),
  }),
  'backup-directory': backups.path(
    'Directory or s3://bucket/prefix for scheduled backups, which one member writes; set the same value on all members',
    'no backups',
  ),
  'backup-every': backups.setting<number>({
    placeholder: '<duration>',
    description: 'Interval between scheduled backups',
    defaultText: '24h',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  'backup-keep': backups.setting<number>({
    placeholder: '<count>',
    description: 'Number of most recent backups to keep',
    defaultText: '7',
    schema: integer(1, 1_000_000),
  }),
  'backup-include-records': backups.boolean(
    false,
    'Also save topic records, in a file beside each backup',
  ),
  'backup-continuous': backups.boolean(
    false,
    'Also back up every change between snapshots, so that any moment can be restored',
  ),
  'restore-if-empty': backups.boolean(
    false,
    'If all members are empty, restore the latest state from the continuous backup before serving',
  ),
  'backup-segment-interval': backups.setting<number | undefined>({
    placeholder: '<duration>',
    description: 'With --backup-continuous, the interval at which new changes are written',
    defaultText: '',
    defaultNote: '1s to a directory, 5s to S3',
    schema: emptyOr(duration()),
  }),
  'backup-retention': backups.duration(
    '168h',
    'With --backup-continuous, how far back any moment can be restored; older backups are deleted',
  ),
  'max-txn-ops': limits.setting<number>({
    placeholder: '<count>',
    description:
      'Maximum number of operations in each list (compare, success, failure) of a transaction',
    defaultText: '128',
    schema: integer(1, 1_000_000),
  }),
  'max-request-bytes': limits.setting<number>({
    placeholder: '<bytes>',
    description: 'Maximum size of a write request',
    defaultText: '1572864',
    schema: integer(1, 1_073_741_824),
  }),
  'quota-backend-bytes': limits.setting<number>({
    placeholder: '<bytes>',
    description:
      'Storage quota; each key version counts as its key and value plus 256 bytes, and each lease as 64 bytes; 0 or less means no limit',
    defaultText: '0',
    schema: quotaBytes(),
  }),
  'quota-alarm-clears': limits.boolean(
    true,
    'Clear the NOSPACE alarm automatically once space is freed; if false, "etcdctl alarm disarm" is required, as in etcd',
  ),
  'memory-limit-bytes': limits.setting<number>({
    placeholder: '<bytes>',
    description:
      'Memory available to this member; 0 means the physical memory or the cgroup limit, whichever is lower',
    defaultText: '0',
    schema: integer(0, Number.MAX_SAFE_INTEGER),
  }),
  'row-cache-bytes': limits.setting<number | undefined>({
    placeholder: '<bytes>',
    description: 'Size of the cache for recently read or written keys and values; 0 disables it',
    defaultText: '',
    defaultNote: 'an eighth of the available memory, at most 512 MiB',
    schema: emptyOr(integer(0, 17_179_869_184)),
  }),
  'max-concurrent-streams': limits.setting<number>({
    placeholder: '<count>',
    description: 'Maximum number of concurrent streams per connection',
    defaultText: '4294967295',
    schema: integer(1, 4_294_967_295),
  }),
  'max-client-connections': limits.setting<number>({
    placeholder: '<count>',
    description:
      'Maximum number of client connections; 0 means as many as the file descriptor limit allows',
    defaultText: '0',
    schema: integer(0, 4_294_967_295),
  }),
  'max-partition-replicas': limits.setting<number>({
    placeholder: '<count>',
    description:
      'Maximum number of topic partition replicas on this member; 0 derives it from the heap size',
    defaultText: '0',
    schema: integer(0, 4_294_967_295),
  }),
  ...listenerSettings,
  ...securitySettings,
  'listen-metrics-urls': serving.setting<readonly ListenUrl[] | undefined>({
    placeholder: '<urls>',
    description: 'Comma-separated additional URLs that serve only the metrics and health endpoints',
    defaultText: '',
    defaultNote: 'none',
    schema: emptyOr(listenUrls()),
  }),
  metrics: serving.setting<'basic' | 'extensive'>({
    placeholder: '<amount>',
    description:
      'Level of detail for metrics: "basic", or "extensive" to add gRPC latency histograms',
    defaultText: 'basic',
    schema: oneOf(['basic', 'extensive']),
  }),
  'enable-grpc-gateway': serving.boolean(true, 'Serve the HTTP/JSON API on the client URLs'),
  ui: serving.boolean(true, 'Serve the web UI on the client URLs; requires --enable-grpc-gateway'),
  cors: serving.setting<readonly string[] | undefined>({
    placeholder: '<origins>',
    description:
      'Comma-separated origins allowed by CORS, such as https://example.org; "*" allows all',
    defaultText: '',
    defaultNote: 'same origin only',
    isList: true,
    schema: emptyOr(commaList()),
  }),
  'host-whitelist': serving.setting<readonly string[]>({
    placeholder: '<hosts>',
    description:
      'Comma-separated host names accepted in HTTP requests without TLS; "*" accepts any, but the web UI needs a listed or advertised name. Health checks are exempt',
    defaultText: '*',
    isList: true,
    schema: commaList(),
  }),
  'grpc-server': serving.setting<GrpcServerKind>({
    placeholder: '<kind>',
    description:
      'gRPC server implementation: "own" (built in, faster) or "grpc-js" (@grpc/grpc-js)',
    defaultText: 'own',
    schema: oneOf(['own', 'grpc-js']),
  }),
  'io-threads': serving.setting<number | undefined>({
    placeholder: '<count>',
    description:
      'Number of threads for the TLS, HTTP/2 and JSON of client connections (Linux only). They speed up JSON over TLS; 0 uses the main thread',
    defaultText: '0',
    schema: emptyOr(integer(0, 64)),
  }),
  'io-threads-always-active': serving.boolean(
    false,
    'Deprecated and has no effect: --io-threads applies to every client connection',
  ),
  'feature-gates': features.setting<ReadonlySet<FeatureGate>>({
    placeholder: '<gate=bool,...>',
    description:
      'Comma-separated feature gates. LeaseCheckpoint preserves remaining lease TTLs across leader changes ' +
      '(LeaseCheckpointPersist adds nothing to it). InitialCorruptCheck compares data with peers before serving. ' +
      'CompactHashCheck enables --compact-hash-check-time. AllAlpha enables all of these. Other gates have no effect, and unknown ones log a warning',
    defaultText: '',
    defaultNote: 'CompactHashCheck=true',
    schema: featureGates(),
  }),
  'log-level': logging.setting<LogLevel>({
    placeholder: '<level>',
    description: 'Minimum log level: debug, info, warn, error, panic or fatal',
    defaultText: 'info',
    schema: oneOf(['debug', 'info', 'warn', 'error', 'panic', 'fatal']),
  }),
  'warning-unary-request-duration': logging.setting<number>({
    placeholder: '<duration>',
    description: 'Log unary requests that take longer than this',
    defaultText: '300ms',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  'warning-apply-duration': logging.setting<number>({
    placeholder: '<duration>',
    description: 'Log requests that take longer than this to apply or to read their keys',
    defaultText: '100ms',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  'log-outputs': logging.setting<readonly LogOutput[]>({
    placeholder: '<outputs>',
    description:
      'Comma-separated log outputs: stderr, stdout, or file paths such as /var/log/etcd.log; systemd/journal means stderr',
    defaultText: 'default',
    defaultNote: 'stderr',
    isList: true,
    schema: readWith(logOutputs),
  }),
  'audit-log': logging.path(
    'Append a JSON line to this file for each change, denied request and failed login',
  ),
  'enable-log-rotation': logging.boolean(
    false,
    'Rotate the files in --log-outputs and --audit-log',
  ),
  'log-rotation-config-json': logging.setting<string | undefined>({
    placeholder: '<json>',
    description:
      'Log rotation settings: maxsize (MiB), maxage (days), maxbackups, localtime and compress',
    defaultText: '',
    defaultNote: '100 MiB files, all kept',
    schema: emptyOr(anyText()),
  }),
  'log-format': logging.setting<'json' | 'console' | undefined>({
    placeholder: '<format>',
    description: 'Log format: "json", or "console" for human-readable output',
    defaultText: '',
    defaultNote: 'console on a terminal, otherwise json',
    schema: emptyOr(oneOf(['json', 'console'])),
  }),
} as const

export type GrpcServerKind = 'own' | 'grpc-js'

/** Whether a member bootstraps a new cluster or joins an existing one. */
export type InitialClusterState = 'new' | 'existing'

export type LogOutput = 'stderr' | 'stdout' | { readonly path: string }

/** etcd's log levels, in order of increasing severity. */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'panic' | 'fatal'

export type SettingName = keyof typeof settings

/** The checked values of all settings. */
export type SettingValues = {
  readonly [Name in SettingName]: (typeof settings)[Name] extends Setting<infer Value>
    ? Value
    : never
}

export const settingNames = Object.keys(settings) as readonly SettingName[]

export function isSettingName(name: string): name is SettingName {
  return Object.hasOwn(settings, name)
}

export function variableOf(flagName: string): string {
  return `ETCD_${flagName.replaceAll('-', '_').toUpperCase()}`
}

/** Returns an error message if the value is invalid. */
function logOutputs(text: string): readonly LogOutput[] | string {
  const outputs: LogOutput[] = []
  for (const name of text.split(',').map((part) => part.trim())) {
    if (name === 'default' || name === 'stderr') outputs.push('stderr')
    else if (name === 'stdout') outputs.push('stdout')
    else if (name !== '') outputs.push({ path: name })
    else return 'must be stderr, stdout or a file path'
  }
  return outputs
}

/** An unvalidated value. */
export interface RawValue {
  readonly text: string
  /** Where the value was set, for error messages: `--name`, `ETCD_NAME` or `name in etcd.yaml`. */
  readonly origin: string
}

export type RawValues = ReadonlyMap<SettingName, RawValue>
