// Generated from proto/ by `npm run generate`. Do not edit.
import {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseLeasesRequest,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
} from '../index.js'

export const leaseGrantMethod = {
  path: '/etcdserverpb.Lease/LeaseGrant',
  kind: 'unary',
  request: LeaseGrantRequest,
  response: LeaseGrantResponse,
} as const

export const leaseRevokeMethod = {
  path: '/etcdserverpb.Lease/LeaseRevoke',
  kind: 'unary',
  request: LeaseRevokeRequest,
  response: LeaseRevokeResponse,
} as const

export const leaseKeepAliveMethod = {
  path: '/etcdserverpb.Lease/LeaseKeepAlive',
  kind: 'bidi-stream',
  request: LeaseKeepAliveRequest,
  response: LeaseKeepAliveResponse,
} as const

export const leaseTimeToLiveMethod = {
  path: '/etcdserverpb.Lease/LeaseTimeToLive',
  kind: 'unary',
  request: LeaseTimeToLiveRequest,
  response: LeaseTimeToLiveResponse,
} as const

export const leaseLeasesMethod = {
  path: '/etcdserverpb.Lease/LeaseLeases',
  kind: 'unary',
  request: LeaseLeasesRequest,
  response: LeaseLeasesResponse,
} as const

export const LeaseService = {
  leaseGrant: leaseGrantMethod,
  leaseRevoke: leaseRevokeMethod,
  leaseKeepAlive: leaseKeepAliveMethod,
  leaseTimeToLive: leaseTimeToLiveMethod,
  leaseLeases: leaseLeasesMethod,
} as const
