import type { AlarmRequest, TxnRequest } from '../../../wire/index.js'
import { isWrite } from '../write-outcomes.js'

/** Changes that {@link isWrite} omits, because they are safe to retry. */
const queueingPaths: ReadonlySet<string> = new Set([
  '/v3lockpb.Lock/Lock',
  '/v3electionpb.Election/Campaign',
])

/** Methods that are logged only when they are denied. An unlisted method is always logged. */
const readMethods: Readonly<Record<string, readonly string[]>> = {
  KV: ['Range', 'RangeStream'],
  Watch: ['Watch'],
  Lease: ['LeaseKeepAlive', 'LeaseTimeToLive', 'LeaseLeases'],
  Cluster: ['MemberList'],
  Maintenance: ['Status', 'Hash', 'HashKV', 'Snapshot'],
  Auth: ['AuthStatus', 'Authenticate', 'UserGet', 'UserList', 'RoleGet', 'RoleList'],
  Election: ['Leader', 'Observe'],
  Health: ['Check', 'Watch'],
  ServerReflection: ['ServerReflectionInfo'],
  Admin: ['GetRaftStatus', 'GetClusterStatus', 'GetPrefixSizes', 'GetClientActivity'],
  Keys: ['List', 'Page', 'Changes', 'Search', 'Leased'],
  History: ['List', 'Info', 'Resolve', 'Diff'],
  Topics: [
    'ListBrokers',
    'DescribeTopic',
    'ListTopics',
    'ListReassignments',
    'DescribeQuorum',
    'Read',
    'Follow',
    'Wait',
    'ExportRecords',
  ],
}

/** Turns `/etcdserverpb.KV/Put` into `KV.Put`. */
export function actionOf(path: string): string {
  return path.slice(path.lastIndexOf('.') + 1).replace('/', '.')
}

/** Returns undefined for an unclassified method, which fails a test. */
export function auditClassOf(path: string): 'change' | 'read' | undefined {
  if (isWrite(path) || queueingPaths.has(path)) return 'change'
  const [service = '', method = ''] = actionOf(path).split('.')
  return readMethods[service]?.includes(method) ? 'read' : undefined
}

/** Whether this request to a changing method only reads. */
export function onlyReads(action: string, request: unknown): boolean {
  if (request === undefined) return false
  if (action === 'Maintenance.Alarm') return !(request as Partial<AlarmRequest>).action
  return action === 'KV.Txn' && !mayWrite(request as Partial<TxnRequest>)
}

function mayWrite({ success = [], failure = [] }: Partial<TxnRequest>): boolean {
  return [success, failure].some((operations) =>
    operations.some(({ requestPut, requestDeleteRange, requestTxn }) =>
      requestTxn === undefined
        ? (requestPut ?? requestDeleteRange) !== undefined
        : mayWrite(requestTxn),
    ),
  )
}
