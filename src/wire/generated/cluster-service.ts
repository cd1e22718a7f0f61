// Generated from proto/ by `npm run generate`. Do not edit.
import {
  MemberAddRequest,
  MemberAddResponse,
  MemberListRequest,
  MemberListResponse,
  MemberPromoteRequest,
  MemberPromoteResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
  MemberUpdateRequest,
  MemberUpdateResponse,
} from '../index.js'

export const memberAddMethod = {
  path: '/etcdserverpb.Cluster/MemberAdd',
  kind: 'unary',
  request: MemberAddRequest,
  response: MemberAddResponse,
} as const

export const memberRemoveMethod = {
  path: '/etcdserverpb.Cluster/MemberRemove',
  kind: 'unary',
  request: MemberRemoveRequest,
  response: MemberRemoveResponse,
} as const

export const memberUpdateMethod = {
  path: '/etcdserverpb.Cluster/MemberUpdate',
  kind: 'unary',
  request: MemberUpdateRequest,
  response: MemberUpdateResponse,
} as const

export const memberListMethod = {
  path: '/etcdserverpb.Cluster/MemberList',
  kind: 'unary',
  request: MemberListRequest,
  response: MemberListResponse,
} as const

export const memberPromoteMethod = {
  path: '/etcdserverpb.Cluster/MemberPromote',
  kind: 'unary',
  request: MemberPromoteRequest,
  response: MemberPromoteResponse,
} as const

export const ClusterService = {
  memberAdd: memberAddMethod,
  memberRemove: memberRemoveMethod,
  memberUpdate: memberUpdateMethod,
  memberList: memberListMethod,
  memberPromote: memberPromoteMethod,
} as const
