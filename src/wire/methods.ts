// The method table: one row for each client-facing RPC. Its keys come from the generated services,
// so an RPC without a row, or a row without an RPC, does not compile.
import type * as services from './generated/services.js'
import type { MessageFields } from './message-fields.js'

/**
 * Who may call a method when authentication is enabled. `by-keys` leaves the check to the store.
 * For `root`, the member first catches up with the leader, because its users may be outdated.
 * `owners` catches up too, and leaves it to the handler to require root or an owner of the prefix.
 */
type Callers = 'everyone' | 'by-keys' | 'users' | 'owners' | 'root'

interface MethodOptions {
  /**
   * How `metastore top` and the slow-request log measure the method. By default its duration counts.
   * `waits`: it can block by design, so its duration says nothing. `uncounted`: left out of `top`.
   */
  readonly cost?: 'waits' | 'uncounted'
  /** A learner serves it, although it belongs to one of etcd's services. */
  readonly onLearner?: true
  /**
   * A member serves it before it has received its data, for probes and `metastore status`. It knows
   * no users then, so the handler must describe only this member.
   */
  readonly withoutData?: true
  /**
   * A `root` or `owners` method that inspects or rescues a member and changes no data. If the member cannot
   * catch up, the users that it knows decide.
   */
  readonly withoutQuorum?: true
  /**
   * The client may send it to another server while the first still has the request. Even an
   * idempotent write may not move, because a frozen server could apply it after later writes.
   */
  readonly movable?: true
  /**
   * The method of the embedded store that serves this request, such as `put` or `history.list`.
   * Naming it makes it public: its arguments are validated, it waits until the member has its data,
   * and its changes are audited.
   */
  readonly embedded?: string
  /** What the embedded method takes in place of the RPC's request. */
  readonly takes?: Takes
}

/** `linearizable` and `allowStale` are given among the options. A `sink` receives the responses of a watch stream. */
type Takes = 'nothing' | 'linearizable' | 'allowStale' | 'targetId' | 'sink'

/** What `npm run generate` derives from a row with `embedded`. */
export interface EmbeddedMethod {
  readonly name: string
  /** The RPC's gRPC path. */
  readonly path: string
  readonly takes: Takes | MessageFields<object>
  /** Whether it returns an async iterable. */
  readonly isStream?: true
}

export interface MethodRow extends MethodOptions {
  /**
   * `read`: audited only if denied, or if it downloads the store or a partition.
   * `write`: always audited, and never fails with a status that
   * clients retry as safe. `enqueue`: always audited, but safe to retry, because it leaves the queue
   * before failing and a retry reuses the key of its lease.
   */
  readonly effect: 'read' | 'write' | 'enqueue'
  readonly callers: Callers
  /** JSON routes under `/v3/`. Those of etcd's methods match its gateway. */
  readonly routes: readonly string[]
}

type Services = typeof services
type Descriptor = { [Name in keyof Services]: Services[Name][keyof Services[Name]] }[keyof Services]
type ServiceOf<Path> = Path extends `/${infer Service}/${string}` ? Service : never
type NameOf<Path, Service extends string> = Path extends `/${Service}/${infer Name}` ? Name : never
type MethodTable = {
  [Service in ServiceOf<Descriptor['path']>]: Record<NameOf<Descriptor['path'], Service>, MethodRow>
}

const rowWith =
  (effect: MethodRow['effect']) =>
  (callers: Callers, routes: readonly string[], options?: MethodOptions): MethodRow => ({
    effect,
    callers,
    routes,
    ...options,
  })
const read = rowWith('read')
const write = rowWith('write')
const enqueue = rowWith('enqueue')

const table: MethodTable = {
  'etcdserverpb.KV': {
    Range: read('by-keys', ['kv/range'], { embedded: 'range', movable: true }),
    RangeStream: read('by-keys', [], { embedded: 'rangeStream' }),
    Put: write('by-keys', ['kv/put'], { embedded: 'put' }),
    DeleteRange: write('by-keys', ['kv/deleterange'], { embedded: 'deleteRange' }),
    Txn: write('by-keys', ['kv/txn'], { embedded: 'txn' }),
    Compact: write('by-keys', ['kv/compaction'], { embedded: 'compact' }),
  },
  'etcdserverpb.Auth': {
    AuthEnable: write('by-keys', ['auth/enable']),
    AuthDisable: write('by-keys', ['auth/disable']),
    AuthStatus: read('by-keys', ['auth/status']),
    Authenticate: read('by-keys', ['auth/authenticate'], { movable: true }),
    UserAdd: write('by-keys', ['auth/user/add']),
    UserGet: read('by-keys', ['auth/user/get']),
    UserList: read('by-keys', ['auth/user/list']),
    UserDelete: write('by-keys', ['auth/user/delete']),
    UserChangePassword: write('by-keys', ['auth/user/changepw']),
    UserGrantRole: write('by-keys', ['auth/user/grant']),
    UserRevokeRole: write('by-keys', ['auth/user/revoke']),
    RoleAdd: write('by-keys', ['auth/role/add']),
    RoleGet: read('by-keys', ['auth/role/get']),
    RoleList: read('by-keys', ['auth/role/list']),
    RoleDelete: write('by-keys', ['auth/role/delete']),
    RoleGrantPermission: write('by-keys', ['auth/role/grant']),
    RoleRevokePermission: write('by-keys', ['auth/role/revoke']),
  },
  'etcdserverpb.Cluster': {
    MemberAdd: write('root', ['cluster/member/add']),
    MemberRemove: write('root', ['cluster/member/remove']),
    MemberUpdate: write('root', ['cluster/member/update']),
    MemberList: read('by-keys', ['cluster/member/list'], {
      embedded: 'members',
      takes: 'linearizable',
      withoutData: true,
    }),
    MemberPromote: write('root', ['cluster/member/promote']),
  },
  'etcdserverpb.Lease': {
    LeaseGrant: write('by-keys', ['lease/grant'], { embedded: 'leaseGrant' }),
    LeaseRevoke: write('by-keys', ['lease/revoke', 'kv/lease/revoke'], { embedded: 'leaseRevoke' }),
    LeaseKeepAlive: read('by-keys', ['lease/keepalive'], {
      embedded: 'leaseKeepAlive',
      movable: true,
      cost: 'waits',
    }),
    LeaseTimeToLive: read('by-keys', ['lease/timetolive', 'kv/lease/timetolive'], {
      embedded: 'leaseTimeToLive',
    }),
    LeaseLeases: read('by-keys', ['lease/leases', 'kv/lease/leases'], {
      embedded: 'leaseLeases',
      takes: 'nothing',
    }),
  },
  'etcdserverpb.Maintenance': {
    // The store requires the root role to activate or deactivate an alarm.
    Alarm: write('users', ['maintenance/alarm'], { embedded: 'alarm' }),
    Status: read('users', ['maintenance/status'], { onLearner: true, withoutData: true }),
    Defragment: write('root', ['maintenance/defragment'], {
      embedded: 'defragment',
      takes: 'nothing',
      withoutQuorum: true,
    }),
    Hash: read('root', ['maintenance/hash'], {
      embedded: 'hash',
      takes: 'nothing',
      withoutQuorum: true,
    }),
    HashKV: read('root', ['maintenance/hashkv'], { embedded: 'hashKv', withoutQuorum: true }),
    Snapshot: read('root', ['maintenance/snapshot'], {
      embedded: 'snapshot',
      takes: 'allowStale',
      onLearner: true,
      withoutQuorum: true,
    }),
    MoveLeader: write('root', ['maintenance/transfer-leadership'], {
      embedded: 'moveLeader',
      takes: 'targetId',
      withoutQuorum: true,
    }),
    Downgrade: write('root', ['maintenance/downgrade'], { embedded: 'downgrade' }),
  },
  'etcdserverpb.Watch': {
    Watch: read('by-keys', ['watch'], {
      embedded: 'watch',
      takes: 'sink',
      movable: true,
      cost: 'waits',
    }),
  },
  'v3electionpb.Election': {
    Campaign: enqueue('by-keys', ['election/campaign'], { cost: 'waits' }),
    Proclaim: write('by-keys', ['election/proclaim'], { cost: 'waits' }),
    Leader: read('by-keys', ['election/leader'], { cost: 'waits' }),
    Observe: read('by-keys', ['election/observe'], { cost: 'waits' }),
    Resign: write('by-keys', ['election/resign'], { cost: 'waits' }),
  },
  'v3lockpb.Lock': {
    Lock: enqueue('by-keys', ['lock/lock'], { cost: 'waits' }),
    Unlock: write('by-keys', ['lock/unlock'], { cost: 'waits' }),
  },
  'metastore.v1.Admin': {
    GetRaftStatus: read('users', ['metastore/raft/status'], { withoutData: true }),
    GetClusterStatus: read('users', ['metastore/cluster/status'], { withoutData: true }),
    WhoAmI: read('everyone', ['metastore/whoami'], { cost: 'uncounted' }),
    LogOut: write('users', ['metastore/logout']),
    CheckUserName: read('owners', ['metastore/users/check-name']),
    RevokeUserLeases: write('owners', ['metastore/users/revoke-leases']),
    GetLeaseUsage: read('users', ['metastore/top/leases'], { cost: 'uncounted' }),
    GetPrefixSizes: read('owners', ['metastore/top/prefixes'], {
      cost: 'uncounted',
      withoutQuorum: true,
    }),
    GetClientActivity: read('root', ['metastore/top/clients'], {
      cost: 'uncounted',
      withoutQuorum: true,
    }),
  },
  'metastore.v1.History': {
    List: read('by-keys', ['metastore/history/list'], { embedded: 'history.list' }),
    Info: read('by-keys', ['metastore/history/info'], { embedded: 'history.info' }),
    Resolve: read('by-keys', ['metastore/history/resolve'], { embedded: 'history.resolve' }),
    Diff: read('by-keys', ['metastore/history/diff'], { embedded: 'history.diff' }),
    Revision: read('by-keys', ['metastore/history/revision']),
    Rollback: write('by-keys', ['metastore/history/rollback'], { embedded: 'history.rollback' }),
  },
  'metastore.v1.Keys': {
    List: read('by-keys', ['metastore/keys/list']),
    Page: read('by-keys', ['metastore/keys/page']),
    Changes: read('by-keys', ['metastore/keys/changes'], { embedded: 'changes' }),
    Search: read('by-keys', ['metastore/keys/search']),
    Leased: read('by-keys', ['metastore/keys/leased']),
    Import: write('by-keys', ['metastore/keys/import']),
    Check: read('by-keys', ['metastore/keys/check']),
    ImportLimits: read('users', ['metastore/keys/import-limits']),
  },
  'metastore.v1.Rules': {
    List: read('by-keys', ['metastore/rules/list']),
    GetSchema: read('by-keys', ['metastore/rules/schema']),
    Change: write('owners', ['metastore/rules/change']),
  },
  'metastore.v1.Users': {
    Change: write('owners', ['metastore/users/change']),
    List: read('users', ['metastore/users/list']),
  },
  'metastore.v1.Topics': {
    RegisterBroker: write('root', ['metastore/brokers/register'], { cost: 'waits' }),
    UnregisterBroker: write('root', ['metastore/brokers/unregister'], { cost: 'waits' }),
    ListBrokers: read('users', ['metastore/brokers/list'], { cost: 'waits' }),
    CreateTopic: write('by-keys', ['metastore/topics/create'], { cost: 'waits' }),
    DeleteTopic: write('by-keys', ['metastore/topics/delete'], { cost: 'waits' }),
    DescribeTopic: read('by-keys', ['metastore/topics/describe'], { movable: true, cost: 'waits' }),
    ListTopics: read('by-keys', ['metastore/topics/list'], { movable: true, cost: 'waits' }),
    CreatePartitions: write('by-keys', ['metastore/topics/partitions/create'], { cost: 'waits' }),
    AlterTopicConfig: write('by-keys', ['metastore/topics/config/alter'], { cost: 'waits' }),
    AlterReplicas: write('by-keys', ['metastore/topics/replicas/alter'], { cost: 'waits' }),
    ReassignPartitions: write('by-keys', ['metastore/topics/partitions/reassign'], {
      cost: 'waits',
    }),
    ListReassignments: read('by-keys', ['metastore/topics/partitions/reassignments'], {
      cost: 'waits',
    }),
    ElectPreferredLeaders: write('by-keys', ['metastore/topics/partitions/elect'], {
      cost: 'waits',
    }),
    DescribeQuorum: read('by-keys', ['metastore/topics/partitions/quorum'], { cost: 'waits' }),
    AcceptDataLoss: write('by-keys', ['metastore/topics/partitions/accept-loss'], {
      cost: 'waits',
    }),
    Append: write('by-keys', ['metastore/topics/append'], { cost: 'waits' }),
    AppendMany: write('by-keys', [], { cost: 'waits' }),
    Read: read('by-keys', ['metastore/topics/read'], { movable: true, cost: 'waits' }),
    Follow: read('by-keys', ['metastore/topics/follow'], { cost: 'waits' }),
    Wait: read('by-keys', ['metastore/topics/wait'], { cost: 'waits' }),
    ExportRecords: read('root', [], { cost: 'waits', withoutQuorum: true }),
  },
  'grpc.health.v1.Health': {
    Check: read('everyone', [], { withoutData: true }),
    Watch: read('everyone', [], { withoutData: true, movable: true, cost: 'waits' }),
  },
  'grpc.reflection.v1.ServerReflection': {
    ServerReflectionInfo: read('everyone', [], { cost: 'waits' }),
  },
  'grpc.reflection.v1alpha.ServerReflection': {
    ServerReflectionInfo: read('everyone', [], { cost: 'waits' }),
  },
}

/** The rows by gRPC path, such as `/etcdserverpb.KV/Put`. The peer service has none. */
export const methodRows: ReadonlyMap<string, MethodRow> = new Map(
  Object.entries(table).flatMap(([service, rows]) =>
    Object.entries(rows).map(([name, row]) => [`/${service}/${name}`, row] as const),
  ),
)
