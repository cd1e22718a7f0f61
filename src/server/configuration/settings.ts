import * as v from 'valibot'
import { MetastoreError } from '../../base/errors.js'
import { securitySettings } from './security-settings.js'
import { type Setting, setting } from './setting.js'
import {
  advertisedUrls,
  clientListenUrls,
  clientUrls,
  type HostUrl,
  listenUrls,
  type SocketUrl,
} from './urls.js'
import {
  anyText,
  commaList,
  duration,
  durationOrZero,
  emptyOr,
  type FeatureGate,
  featureGates,
  oneOf,
  quotaBytes,
  readWith,
  truth,
  wholeNumber,
} from './values.js'

const member = 'Member:'
const cluster = 'Cluster:'
const compaction = 'Compaction:'
const backups = 'Backups:'
const limits = 'Limits:'
const serving = 'Serving:'
const features = 'Features:'
const logging = 'Logging:'

const memberName = v.pipe(
  v.string(),
  v.regex(/^[^,=\p{Cc}]+$/u, 'must not be empty or contain a comma or an equals sign'),
)

/**
 * All settings by the names of their flags. The variable of `a-b` is `ETCD_A_B`. The key in a configuration file
 * is the name of the flag.
 */
export const settings = {
  name: setting<string>({
    group: member,
    placeholder: '<text>',
    description: 'human-readable name of this member',
    defaultText: 'default',
    schema: memberName,
  }),
  'data-dir': setting<string | undefined>({
    group: member,
    placeholder: '<path>',
    description: 'where the data lives',
    defaultText: '',
    defaultNote: '<name>.metastore',
    schema: emptyOr(anyText()),
  }),
  'wal-dir': setting<string | undefined>({
    group: member,
    placeholder: '<path>',
    description: 'where the write-ahead log lives, if not with the data',
    defaultText: '',
    defaultNote: 'with the data',
    schema: emptyOr(anyText()),
  }),
  engine: setting<'memory' | 'level'>({
    group: member,
    placeholder: '<engine>',
    description:
      'how data is kept: "level" on the disk (LevelDB), "memory" in memory beside its log',
    defaultText: 'level',
    schema: oneOf(['memory', 'level']),
  }),
  'listen-client-urls': setting<readonly (HostUrl | SocketUrl)[]>({
    group: member,
    placeholder: '<urls>',
    description:
      'where to serve clients, separated by commas; port 0 takes any free one; unix:///path is a socket',
    defaultText: 'http://localhost:2379',
    schema: clientListenUrls(),
  }),
  'advertise-client-urls': setting<readonly (HostUrl | SocketUrl)[] | undefined>({
    group: member,
    placeholder: '<urls>',
    description: 'client URLs to tell others',
    defaultText: '',
    defaultNote: "the URLs listened on, with this machine's address for 0.0.0.0",
    schema: emptyOr(clientUrls()),
  }),
  'heartbeat-interval': setting<number>({
    group: member,
    placeholder: '<milliseconds>',
    description: 'time between heartbeats',
    defaultText: '100',
    schema: wholeNumber(1, 10_000),
  }),
  'election-timeout': setting<number>({
    group: member,
    placeholder: '<milliseconds>',
    description: 'time without a leader before an election; at least 5 heartbeat intervals',
    defaultText: '1000',
    schema: wholeNumber(1, 50_000),
  }),
  'watch-progress-notify-interval': setting<number>({
    group: member,
    placeholder: '<duration>',
    description: 'how often idle watches that asked for it are told of their progress',
    defaultText: '10m',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  'listen-peer-urls': setting<readonly HostUrl[] | undefined>({
    group: cluster,
    placeholder: '<urls>',
    description: 'where to listen for other members, separated by commas',
    defaultText: '',
    defaultNote: 'http://localhost:2380, for a member that is alone from when another one is added',
    schema: emptyOr(listenUrls()),
  }),
  'initial-advertise-peer-urls': setting<readonly HostUrl[]>({
    group: cluster,
    placeholder: '<urls>',
    description: "where other members reach this one; a founding member's id derives from them",
    defaultText: 'http://localhost:2380',
    schema: advertisedUrls(),
  }),
  'initial-cluster': setting<string>({
    group: cluster,
    placeholder: '<name=url,...>',
    description: 'the founding members and their peer URLs; without effect once there is data',
    defaultText: '',
    defaultNote: 'this member alone',
    schema: anyText(),
  }),
  'initial-cluster-state': setting<InitialClusterState>({
    group: cluster,
    placeholder: '<state>',
    description: '"new": found the cluster; "existing": join a cluster that has added this member',
    defaultText: 'new',
    schema: oneOf(['new', 'existing']),
  }),
  'initial-cluster-token': setting<string>({
    group: cluster,
    placeholder: '<text>',
    description: 'tells clusters of the same URLs apart',
    defaultText: 'etcd-cluster',
    schema: anyText(),
  }),
  'initial-election-tick-advance': setting<boolean>({
    group: cluster,
    placeholder: '[boolean]',
    description:
      'whether a starting member waits one heartbeat, not a whole election timeout, and the first of a new cluster not at all',
    defaultText: 'true',
    schema: truth(),
  }),
  'max-learners': setting<number>({
    group: cluster,
    placeholder: '<count>',
    description: 'how many members without a vote there may be at a time',
    defaultText: '1',
    schema: wholeNumber(1, 100),
  }),
  'strict-reconfig-check': setting<boolean>({
    group: cluster,
    placeholder: '[boolean]',
    description: 'whether changes of members are refused after which too few could be up',
    defaultText: 'true',
    schema: truth(),
  }),
  'auto-promote': setting<boolean>({
    group: cluster,
    placeholder: '[boolean]',
    description: 'whether learners get their votes by themselves when they have caught up',
    defaultText: 'false',
    schema: truth(),
  }),
  'auto-replace': setting<boolean>({
    group: cluster,
    placeholder: '[boolean]',
    description:
      'whether this member takes its own place again, as with replace, when its data is lost or damaged',
    defaultText: 'false',
    schema: truth(),
  }),
  'auto-replace-after': setting<number>({
    group: cluster,
    placeholder: '<duration>',
    description: 'how long the others must not have heard of a member whose data is lost',
    defaultText: '30s',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  replace: setting<string>({
    group: cluster,
    placeholder: '<name>',
    description:
      'take the place of this member, whose data is lost; without effect once there is data',
    defaultText: '',
    defaultNote: 'nobody',
    schema: anyText(),
  }),
  'force-new-cluster': setting<boolean>({
    group: cluster,
    placeholder: '[boolean]',
    description:
      'make a cluster of this member alone, with its data: for one start, when most of the others are lost for ever',
    defaultText: 'false',
    schema: truth(),
  }),
  'corrupt-check-time': setting<number>({
    group: cluster,
    placeholder: '<duration>',
    description:
      'how often the leader compares all data of the members; 0: never, nor does a member after its start',
    defaultText: '4h',
    schema: durationOrZero('must be a duration, such as 4h or 30m, or 0s for never'),
    fileNumberUnit: 'ns',
  }),
  'compact-hash-check-time': setting<number>({
    group: cluster,
    placeholder: '<duration>',
    description: 'how soon after a compaction the leader compares the data of the members',
    defaultText: '1m',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  'wait-cluster-ready-timeout': setting<number>({
    group: cluster,
    placeholder: '<duration>',
    description: 'how long clients wait at most for a cluster without a leader at the start',
    defaultText: '5s',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  'snapshot-catchup-entries': setting<number>({
    group: cluster,
    placeholder: '<count>',
    description:
      'log entries kept for members that are behind, of 64 MiB at most; who lacks more gets a snapshot',
    defaultText: '10000',
    schema: wholeNumber(1, 10_000_000),
  }),
  'auto-compaction-mode': setting<'periodic' | 'revision'>({
    group: compaction,
    placeholder: '<mode>',
    description: 'what the retention counts: "periodic" time, "revision" revisions',
    defaultText: 'periodic',
    schema: oneOf(['periodic', 'revision']),
  }),
  'auto-compaction-retention': setting<string>({
    group: compaction,
    placeholder: '<amount>',
    description: 'history to keep: a duration or a number of hours, or of revisions; 0: all of it',
    defaultText: '0',
    schema: anyText(),
  }),
  'backup-directory': setting<string | undefined>({
    group: backups,
    placeholder: '<path>',
    description: 'where one of the members writes backups by itself; the same for all members',
    defaultText: '',
    defaultNote: 'no backups',
    schema: emptyOr(anyText()),
  }),
  'backup-every': setting<number>({
    group: backups,
    placeholder: '<duration>',
    description: 'time between two backups',
    defaultText: '24h',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  'backup-keep': setting<number>({
    group: backups,
    placeholder: '<count>',
    description: 'how many backups stay there, the newest ones',
    defaultText: '7',
    schema: wholeNumber(1, 1_000_000),
  }),
  'max-txn-ops': setting<number>({
    group: limits,
    placeholder: '<count>',
    description: 'most operations in one list of a transaction',
    defaultText: '128',
    schema: wholeNumber(1, 1_000_000),
  }),
  'max-request-bytes': setting<number>({
    group: limits,
    placeholder: '<bytes>',
    description: 'largest request that writes',
    defaultText: '1572864',
    schema: wholeNumber(1, 1_073_741_824),
  }),
  'quota-backend-bytes': setting<number>({
    group: limits,
    placeholder: '<bytes>',
    description:
      'what the cluster may store: 256 bytes, key and value for each version of a key, 64 for a lease; 0 or less: no limit',
    defaultText: '0',
    schema: quotaBytes(),
  }),
  'quota-alarm-clears': setting<boolean>({
    group: limits,
    placeholder: '[boolean]',
    description:
      'whether the alarm of a full quota ends when there is room again, or, as with etcd, by "etcdctl alarm disarm" alone',
    defaultText: 'true',
    schema: truth(),
  }),
  'row-cache-bytes': setting<number>({
    group: limits,
    placeholder: '<bytes>',
    description: 'memory for the keys and values that were written or read last; 0: none',
    defaultText: '67108864',
    schema: wholeNumber(0, 17_179_869_184),
  }),
  'max-concurrent-streams': setting<number>({
    group: limits,
    placeholder: '<count>',
    description: 'most streams open at once on one connection',
    defaultText: '4294967295',
    schema: wholeNumber(1, 4_294_967_295),
  }),
  'max-client-connections': setting<number>({
    group: limits,
    placeholder: '<count>',
    description:
      'maximum number of client connections; 0: as many as the file descriptor limit allows',
    defaultText: '0',
    schema: wholeNumber(0, 4_294_967_295),
  }),
  ...securitySettings,
  'listen-metrics-urls': setting<readonly HostUrl[] | undefined>({
    group: serving,
    placeholder: '<urls>',
    description:
      'where to serve metrics and health alone, separated by commas; the client URLs have them too',
    defaultText: '',
    defaultNote: 'nowhere else',
    schema: emptyOr(listenUrls()),
  }),
  metrics: setting<'basic' | 'extensive'>({
    group: serving,
    placeholder: '<amount>',
    description: '"extensive": how long calls take is among the metrics',
    defaultText: 'basic',
    schema: oneOf(['basic', 'extensive']),
  }),
  'enable-grpc-gateway': setting<boolean>({
    group: serving,
    placeholder: '[boolean]',
    description: 'whether the client URLs serve JSON over HTTP too',
    defaultText: 'true',
    schema: truth(),
  }),
  ui: setting<boolean>({
    group: serving,
    placeholder: '[boolean]',
    description: 'whether the client URLs serve a page for people; it needs JSON over HTTP',
    defaultText: 'true',
    schema: truth(),
  }),
  cors: setting<readonly string[] | undefined>({
    group: serving,
    placeholder: '<origins>',
    description:
      'whose scripts in a browser may use the server, such as https://example.org; "*": any',
    defaultText: '',
    defaultNote: 'its own pages',
    isList: true,
    schema: emptyOr(commaList()),
  }),
  'host-whitelist': setting<readonly string[]>({
    group: serving,
    placeholder: '<hosts>',
    description:
      'names by which HTTP clients may call the server without TLS; "*": any, but not from scripts in a browser',
    defaultText: '*',
    isList: true,
    schema: commaList(),
  }),
  'grpc-server': setting<GrpcServerKind>({
    group: serving,
    placeholder: '<kind>',
    description: 'what speaks gRPC: "own", made for speed, or "grpc-js", the library',
    defaultText: 'own',
    schema: oneOf(['own', 'grpc-js']),
  }),
  'feature-gates': setting<ReadonlySet<FeatureGate>>({
    group: features,
    placeholder: '<gate=bool,...>',
    description:
      'LeaseCheckpoint: a change of leader gives leases what was left of them (with ' +
      'LeaseCheckpointPersist, the same). InitialCorruptCheck: a member compares its data with the others before it serves. ' +
      'CompactHashCheck: see compact-hash-check-time. Other gates of etcd can only be off',
    defaultText: '',
    defaultNote: 'CompactHashCheck=true',
    schema: featureGates(),
  }),
  'log-level': setting<LogLevel>({
    group: logging,
    placeholder: '<level>',
    description: 'least severe lines to write: debug, info, warn, error, panic or fatal',
    defaultText: 'info',
    schema: oneOf(['debug', 'info', 'warn', 'error', 'panic', 'fatal']),
  }),
  'warning-unary-request-duration': setting<number>({
    group: logging,
    placeholder: '<duration>',
    description: 'a call of one request that takes longer is logged with what it cost',
    defaultText: '300ms',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  'warning-apply-duration': setting<number>({
    group: logging,
    placeholder: '<duration>',
    description:
      'so is one whose write takes longer to be applied, or whose keys take longer to be read',
    defaultText: '100ms',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  'log-outputs': setting<readonly LogOutput[]>({
    group: logging,
    placeholder: '<outputs>',
    description:
      'where log lines go, separated by commas: stderr, stdout, or files such as /var/log/etcd.log',
    defaultText: 'default',
    defaultNote: 'stderr',
    isList: true,
    schema: readWith(logOutputs),
  }),
  'log-format': setting<'json' | 'console' | undefined>({
    group: logging,
    placeholder: '<format>',
    description: 'json, or console for people',
    defaultText: '',
    defaultNote: 'console on a terminal, else json',
    schema: emptyOr(oneOf(['json', 'console'])),
  }),
} as const

/** The gRPC servers to choose from. */
export type GrpcServerKind = 'own' | 'grpc-js'

/** Whether a member founds its cluster or has been in it before. */
export type InitialClusterState = 'new' | 'existing'

/** Where log lines go. */
export type LogOutput = 'stderr' | 'stdout' | { readonly path: string }

/** etcd's log levels, from the least severe. */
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

/** Returns a text if the value is wrong. A name without a slash is more likely a mistake than a file. */
function logOutputs(text: string): readonly LogOutput[] | string {
  const outputs: LogOutput[] = []
  for (const name of text.split(',').map((part) => part.trim())) {
    if (name === 'systemd/journal') return 'must be stderr, which systemd keeps in its journal too'
    if (name === 'default' || name === 'stderr') outputs.push('stderr')
    else if (name === 'stdout') outputs.push('stdout')
    else if (name.includes('/')) outputs.push({ path: name })
    else return 'must be stderr, stdout or paths of files with a slash in them'
  }
  return outputs
}

/** A value as it was given, before it is checked. */
export interface RawValue {
  readonly text: string
  /** Where it was given, in words that users know: `--name`, `ETCD_NAME`, `name in etcd.yaml`. */
  readonly origin: string
}

export type RawValues = ReadonlyMap<SettingName, RawValue>

/** `message`: one line for each error. */
export function configurationError(message: string, cause?: unknown): MetastoreError {
  return new MetastoreError('configuration-invalid', message, { cause })
}
