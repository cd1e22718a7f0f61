// Generated from proto/ by `npm run generate`. Do not edit.
import {
  AlarmRequest,
  AlarmResponse,
  DefragmentRequest,
  DefragmentResponse,
  DowngradeRequest,
  DowngradeResponse,
  HashKVRequest,
  HashKVResponse,
  HashRequest,
  HashResponse,
  MoveLeaderRequest,
  MoveLeaderResponse,
  SnapshotRequest,
  SnapshotResponse,
  StatusRequest,
  StatusResponse,
} from '../index.js'

export const alarmMethod = {
  path: '/etcdserverpb.Maintenance/Alarm',
  kind: 'unary',
  request: AlarmRequest,
  response: AlarmResponse,
} as const

export const statusMethod = {
  path: '/etcdserverpb.Maintenance/Status',
  kind: 'unary',
  request: StatusRequest,
  response: StatusResponse,
} as const

export const defragmentMethod = {
  path: '/etcdserverpb.Maintenance/Defragment',
  kind: 'unary',
  request: DefragmentRequest,
  response: DefragmentResponse,
} as const

export const hashMethod = {
  path: '/etcdserverpb.Maintenance/Hash',
  kind: 'unary',
  request: HashRequest,
  response: HashResponse,
} as const

export const hashKvMethod = {
  path: '/etcdserverpb.Maintenance/HashKV',
  kind: 'unary',
  request: HashKVRequest,
  response: HashKVResponse,
} as const

export const snapshotMethod = {
  path: '/etcdserverpb.Maintenance/Snapshot',
  kind: 'server-stream',
  request: SnapshotRequest,
  response: SnapshotResponse,
} as const

export const moveLeaderMethod = {
  path: '/etcdserverpb.Maintenance/MoveLeader',
  kind: 'unary',
  request: MoveLeaderRequest,
  response: MoveLeaderResponse,
} as const

export const downgradeMethod = {
  path: '/etcdserverpb.Maintenance/Downgrade',
  kind: 'unary',
  request: DowngradeRequest,
  response: DowngradeResponse,
} as const

export const MaintenanceService = {
  alarm: alarmMethod,
  status: statusMethod,
  defragment: defragmentMethod,
  hash: hashMethod,
  hashKv: hashKvMethod,
  snapshot: snapshotMethod,
  moveLeader: moveLeaderMethod,
  downgrade: downgradeMethod,
} as const
