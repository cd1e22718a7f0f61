import type { JsonObject } from '@bufbuild/protobuf'

/** Each may do all that those before it may. `removed` has a valid certificate but no user. */
export const callers = ['anonymous', 'removed', 'unrelated', 'reader', 'writer', 'root'] as const
export type CallerName = (typeof callers)[number]

export const base64 = (text: string) => Buffer.from(text).toString('base64')
/** Stored in a key, a key name and a record that only `reader` and those after it may read. */
export const secret = 'classified!!'
export const secretKey = base64(`app/x/${secret}`)
export const appKeys = { key: base64('app/'), range_end: base64('app0') }
export const leases = { withKey: 1, empty: 2, forQueues: 3 }

/** The first permitted caller, the request, and an error that permitted callers may get. */
type Sample = readonly [first: CallerName, request: JsonObject, error?: RegExp]

const key = base64('app/scratch')
const prefix = appKeys.key
const topic = { name: 'events' }
const records = { topic: topic.name }
const election = { name: base64('app/x') }
const leader = { ...election, key, rev: 1 }
const queue = { name: base64('app/queue'), lease: leases.forQueues }
const noMember = /member not found/

/** Never derive these from the method table, which they check. */
const table: Record<string, Record<string, Sample>> = {
  'etcdserverpb.KV': {
    Range: ['reader', appKeys],
    RangeStream: ['reader', appKeys],
    Put: ['writer', { key }],
    DeleteRange: ['writer', { key }],
    Txn: ['writer', { success: [{ request_put: { key } }] }],
    Compact: ['root', { revision: 1 }, /compacted/],
  },
  'etcdserverpb.Auth': {
    AuthEnable: ['root', {}],
    AuthDisable: ['root', {}],
    AuthStatus: ['anonymous', {}],
    Authenticate: ['anonymous', { name: 'reader', password: 'reader' }],
    UserAdd: ['root', { name: 'new', password: 'new' }, /already exists/],
    UserGet: ['root', { name: 'root' }],
    UserList: ['root', {}],
    UserDelete: ['root', { name: 'new' }, /not found/],
    UserChangePassword: ['root', { name: 'root', password: 'new' }],
    UserGrantRole: ['root', { user: 'root', role: 'reader' }],
    UserRevokeRole: ['root', { name: 'root', role: 'reader' }, /not granted/],
    RoleAdd: ['root', { name: 'new' }, /already exists/],
    RoleGet: ['writer', { role: 'writer' }],
    RoleList: ['root', {}],
    RoleDelete: ['root', { role: 'new' }, /not found/],
    RoleGrantPermission: ['root', { name: 'writer', perm: { key } }],
    RoleRevokePermission: ['root', { role: 'writer', key }, /not granted/],
  },
  'etcdserverpb.Cluster': {
    MemberAdd: ['root', { peerURLs: ['invalid'] }, /URLs are invalid/],
    MemberRemove: ['root', { ID: 1 }, noMember],
    MemberUpdate: ['root', { ID: 1, peerURLs: ['http://127.0.0.1:1'] }, noMember],
    MemberList: ['removed', {}],
    MemberPromote: ['root', { ID: 1 }, noMember],
  },
  'etcdserverpb.Lease': {
    LeaseGrant: ['unrelated', { TTL: 600 }],
    LeaseRevoke: ['unrelated', { ID: leases.empty }, /not found/],
    'LeaseRevoke with keys': ['writer', { ID: leases.withKey }, /not found/],
    LeaseKeepAlive: ['unrelated', { ID: leases.empty }],
    'LeaseKeepAlive with keys': ['writer', { ID: leases.withKey }],
    LeaseTimeToLive: ['reader', { ID: leases.withKey, keys: true }],
    LeaseLeases: ['reader', {}],
  },
  'etcdserverpb.Maintenance': {
    Alarm: ['removed', {}],
    'Alarm to deactivate': ['root', { action: 'DEACTIVATE', alarm: 'NOSPACE' }],
    Status: ['removed', {}],
    Defragment: ['root', {}],
    Hash: ['root', {}],
    HashKV: ['root', {}],
    Snapshot: ['root', {}],
    MoveLeader: ['root', { targetID: 1 }, /not leader|bad leader transferee/],
    Downgrade: ['root', { version: '3.6' }],
  },
  'etcdserverpb.Watch': { Watch: ['reader', { create_request: appKeys }] },
  'v3electionpb.Election': {
    Campaign: ['writer', queue],
    Proclaim: ['writer', { leader }, /not leader/],
    Leader: ['reader', election],
    Observe: ['reader', election],
    Resign: ['writer', { leader }],
  },
  'v3lockpb.Lock': { Lock: ['writer', queue], Unlock: ['writer', { key }] },
  'metastore.v1.Admin': {
    GetRaftStatus: ['removed', {}],
    GetClusterStatus: ['removed', {}],
    WhoAmI: ['anonymous', {}],
    LogOut: ['removed', {}],
    CheckUserName: ['root', {}],
    RevokeUserLeases: ['root', { user: 'nobody' }],
    GetLeaseUsage: ['removed', {}],
    GetPrefixSizes: ['root', {}],
    GetClientActivity: ['root', {}],
  },
  'metastore.v1.History': {
    List: ['reader', appKeys],
    Info: ['reader', { keys: [secretKey] }],
    Revision: ['reader', { revision: 2 }],
    Resolve: ['removed', { time_ms: 1 }, /time/],
    Diff: ['reader', { ...appKeys, from_revision: 1 }],
    Rollback: ['writer', { key, target_revision: 1 }],
  },
  'metastore.v1.Keys': {
    List: ['reader', { prefix }],
    Page: ['reader', { prefix }],
    Changes: ['reader', appKeys],
    Search: ['reader', { prefix, text: base64(secret) }],
    // Leaves out the keys that the caller may not read.
    Leased: ['removed', {}],
    Import: ['writer', { changes: [{ key: base64('app/imported') }] }],
    Check: ['writer', { changes: [{ key: base64('app/checked') }] }],
    ImportLimits: ['removed', {}],
  },
  'metastore.v1.Rules': {
    // Leaves out the prefixes that the caller may not read.
    List: ['removed', { with_usage: true }],
    GetSchema: ['reader', { prefix }, /has no schema/],
    Change: ['root', { prefix, set_quota: { bytes: 1_000_000 } }],
  },
  'metastore.v1.Users': {
    Change: ['root', { name: 'reader', own: ['app/'], dry_run: true }],
    // Leaves out the users that the caller may not see.
    List: ['removed', {}],
  },
  'metastore.v1.Topics': {
    RegisterBroker: ['root', { broker_id: 1 }, /member/],
    UnregisterBroker: ['root', { broker_id: 1 }, /broker/],
    ListBrokers: ['removed', {}],
    CreateTopic: ['writer', { name: 'new', partitions: 1, replication_factor: 1 }],
    DeleteTopic: ['writer', { name: 'new' }, /not exist|not found/],
    DescribeTopic: ['reader', topic],
    ListTopics: ['reader', {}],
    CreatePartitions: ['writer', { ...topic, partitions: 2 }, /already/],
    AlterTopicConfig: [
      'writer',
      { ...topic, config: [{ name: 'retention.ms', value: '9000000' }] },
    ],
    AlterReplicas: ['writer', { ...topic, replication_factor: 1 }],
    ReassignPartitions: ['writer', { ...topic, reassignments: [{ partition: 0 }] }],
    ListReassignments: ['reader', topic],
    ElectPreferredLeaders: ['writer', topic],
    DescribeQuorum: ['reader', topic],
    AcceptDataLoss: ['writer', topic, /partition 0/],
    Append: ['writer', { ...records, records: [key] }],
    AppendMany: ['writer', { ...records, batches: [{ records: [key] }] }],
    Read: ['reader', records],
    Follow: ['reader', records],
    // Reports a forbidden partition as ready, whatever it holds.
    Wait: ['removed', { partitions: [{ ...records, topic_id: 1 }] }],
    ExportRecords: ['root', records],
  },
  'grpc.health.v1.Health': { Check: ['anonymous', {}], Watch: ['anonymous', {}] },
  'grpc.reflection.v1.ServerReflection': {
    ServerReflectionInfo: ['anonymous', {}, /MessageRequest|request/],
  },
  'grpc.reflection.v1alpha.ServerReflection': {
    ServerReflectionInfo: ['anonymous', {}, /MessageRequest|request/],
  },
}

export const samples = Object.entries(table).flatMap(([service, rows]) =>
  Object.entries(rows).map(([name, [first, request, error]]) => {
    const path = `/${service}/${name.split(' ')[0]}`
    return { title: `${service} ${name}`, path, first, request, error }
  }),
)
