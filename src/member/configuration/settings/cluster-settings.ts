import { nodeDefaults } from '../../../consensus/driver/defaults.js'
import { storeDefaults } from '../../../store/defaults.js'
import { advertisedUrls, listenUrls } from '../syntax/urls.js'
import { anyText, duration, durationOrZero, emptyOr, integer, oneOf } from '../syntax/values.js'
import { type Setting, SettingGroup } from './setting.js'

const cluster = new SettingGroup('Cluster:')

const discoveryServiceNote =
  "For etcd's discovery service, which is not supported; ignored if the member already has data"

function discoverySetting(placeholder: string, description: string): Setting<string, never, never> {
  const schema = anyText()
  return cluster.setting({ placeholder, description, defaultText: '', defaultNote: 'none', schema })
}

/** Settings for forming, joining and checking a cluster, by flag name. */
export const clusterSettings = {
  'listen-peer-urls': cluster.setting({
    placeholder: '<urls>',
    description: 'Comma-separated URLs to listen on for peers',
    defaultText: '',
    defaultNote:
      'http://localhost:2380; a single-member cluster listens there, or on an unprotected address, only once a member is added',
    schema: emptyOr(listenUrls()),
    field: 'listenPeerUrls',
    option: { name: 'listenPeerUrls', type: 'string' },
  }),
  'initial-advertise-peer-urls': cluster.setting({
    placeholder: '<urls>',
    description:
      "Comma-separated peer URLs to advertise to the cluster; an initial member's ID is derived from them",
    defaultText: 'http://localhost:2380',
    schema: advertisedUrls(),
  }),
  'initial-cluster': cluster.setting({
    placeholder: '<name=url,...>',
    description: 'Initial members and their peer URLs; ignored if the member already has data',
    defaultText: '',
    defaultNote: 'only this member',
    schema: anyText(),
  }),
  'initial-cluster-state': cluster.setting({
    placeholder: '<state>',
    description:
      '"new" bootstraps a cluster; "existing" joins a cluster to which this member has been added',
    defaultText: 'new',
    schema: oneOf(['new', 'existing']),
  }),
  'initial-cluster-token': cluster.setting({
    placeholder: '<text>',
    description: 'Token that gives clusters with the same peer URLs different IDs',
    defaultText: 'etcd-cluster',
    schema: anyText(),
    field: 'initialClusterToken',
    option: { name: 'initialClusterToken', type: 'string' },
  }),
  'discovery-srv': discoverySetting(
    '<domain>',
    'Domain whose SRV records list the initial members, instead of --initial-cluster: "_etcd-server-ssl._tcp.<domain>", or "_etcd-server._tcp.<domain>" without TLS. Publish all names first, because a target that does not resolve is skipped. Without --peer-trusted-ca-file, peer certificates must also be valid for the domain',
  ),
  'discovery-srv-name': discoverySetting('<suffix>', 'Suffix of the SRV service name'),
  discovery: discoverySetting('<url>', discoveryServiceNote),
  'discovery-endpoints': { ...discoverySetting('<urls>', discoveryServiceNote), isList: true },
  'discovery-token': discoverySetting('<text>', discoveryServiceNote),
  'initial-election-tick-advance': cluster.boolean(
    nodeDefaults.initialElectionTickAdvance,
    'At startup, start an election after one heartbeat interval instead of a full election timeout; the first member of a new cluster starts one immediately',
    { field: 'initialElectionTickAdvance' },
  ),
  'max-learners': cluster.setting({
    placeholder: '<count>',
    description: 'Maximum number of learners (non-voting members)',
    defaultText: String(storeDefaults.memberLimits.maxLearners),
    schema: integer(0, 100),
  }),
  'strict-reconfig-check': cluster.boolean(
    storeDefaults.memberLimits.strict,
    'Reject membership changes that could cause a loss of quorum',
  ),
  'auto-promote': cluster.boolean(
    storeDefaults.memberLimits.autoPromote,
    'Promote learners automatically once they have caught up',
  ),
  'auto-replace': cluster.boolean(
    false,
    'Rejoin as a new member, as with --replace, if local data is lost or corrupt',
    { field: 'autoReplace' },
  ),
  'auto-replace-after': cluster.setting({
    placeholder: '<duration>',
    description:
      'How long a member that lost its data must have been unreachable before --auto-replace replaces it',
    defaultText: '30s',
    schema: duration(),
    fileNumberUnit: 'ns',
    field: 'autoReplaceAfterMs',
  }),
  replace: cluster.setting({
    placeholder: '<name>',
    description:
      'Join the cluster in place of the named member, whose data is lost; ignored if this member already has data',
    defaultText: '',
    defaultNote: 'none',
    schema: anyText(),
    field: 'replacedMember',
  }),
  'force-new-cluster': cluster.boolean(
    false,
    'Remove all other members and keep the local data; use after a permanent loss of quorum. It applies once, until a start without it',
    { field: 'forceNewCluster' },
  ),
  'confirm-first-start': cluster.boolean(
    false,
    'Confirm that this member has never run, so that it can create or join its cluster while other members are down. Use it for a single start: it is ignored in a configuration file, and applies beside one',
    { field: 'confirmFirstStart' },
  ),
  'migrate-from-etcd': cluster.boolean(
    false,
    "Take over the data and membership of a stopped etcd cluster; set it on all members, with etcd's own flags",
    { field: 'migrateFromEtcd' },
  ),
  'corrupt-check-time': cluster.setting({
    placeholder: '<duration>',
    description:
      "Interval between the leader's full corruption checks; 0s disables them and the check after startup",
    defaultText: '4h',
    schema: durationOrZero('must be a duration such as 4h or 30m, or 0s to disable'),
    fileNumberUnit: 'ns',
  }),
  'compact-hash-check-time': cluster.setting({
    placeholder: '<duration>',
    description:
      'Interval at which the leader compares the hashes of the latest compaction across members',
    defaultText: '1m',
    schema: duration(),
    fileNumberUnit: 'ns',
  }),
  'wait-cluster-ready-timeout': cluster.setting({
    placeholder: '<duration>',
    description: 'Maximum time to wait for a leader at startup before listening for clients',
    defaultText: '5s',
    schema: duration(),
    fileNumberUnit: 'ns',
    field: 'waitClusterReadyTimeoutMs',
    option: { name: 'waitClusterReadyTimeoutMs', type: 'milliseconds' },
  }),
  'snapshot-catchup-entries': cluster.setting({
    placeholder: '<count>',
    description:
      'Number of log entries (up to 64 MiB) kept for slow followers. At 5000 or more, up to 256 MiB of WAL is also kept; a follower that is further behind receives a snapshot',
    defaultText: String(nodeDefaults.catchUpEntries),
    schema: integer(1, 10_000_000),
    field: 'snapshotCatchUpEntries',
  }),
} as const
