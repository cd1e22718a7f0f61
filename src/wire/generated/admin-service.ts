// Generated from proto/ by `npm run generate`. Do not edit.
import {
  CheckUserNameRequest,
  CheckUserNameResponse,
  GetClientActivityRequest,
  GetClientActivityResponse,
  GetClusterStatusRequest,
  GetClusterStatusResponse,
  GetLeaseUsageRequest,
  GetLeaseUsageResponse,
  GetPrefixSizesRequest,
  GetPrefixSizesResponse,
  GetRaftStatusRequest,
  GetRaftStatusResponse,
  LogOutRequest,
  LogOutResponse,
  RevokeUserLeasesRequest,
  RevokeUserLeasesResponse,
  WhoAmIRequest,
  WhoAmIResponse,
} from '../index.js'

export const getRaftStatusMethod = {
  path: '/metastore.v1.Admin/GetRaftStatus',
  kind: 'unary',
  request: GetRaftStatusRequest,
  response: GetRaftStatusResponse,
} as const

export const getClusterStatusMethod = {
  path: '/metastore.v1.Admin/GetClusterStatus',
  kind: 'unary',
  request: GetClusterStatusRequest,
  response: GetClusterStatusResponse,
} as const

export const getPrefixSizesMethod = {
  path: '/metastore.v1.Admin/GetPrefixSizes',
  kind: 'unary',
  request: GetPrefixSizesRequest,
  response: GetPrefixSizesResponse,
} as const

export const getClientActivityMethod = {
  path: '/metastore.v1.Admin/GetClientActivity',
  kind: 'unary',
  request: GetClientActivityRequest,
  response: GetClientActivityResponse,
} as const

export const whoAmIMethod = {
  path: '/metastore.v1.Admin/WhoAmI',
  kind: 'unary',
  request: WhoAmIRequest,
  response: WhoAmIResponse,
} as const

export const logOutMethod = {
  path: '/metastore.v1.Admin/LogOut',
  kind: 'unary',
  request: LogOutRequest,
  response: LogOutResponse,
} as const

export const checkUserNameMethod = {
  path: '/metastore.v1.Admin/CheckUserName',
  kind: 'unary',
  request: CheckUserNameRequest,
  response: CheckUserNameResponse,
} as const

export const getLeaseUsageMethod = {
  path: '/metastore.v1.Admin/GetLeaseUsage',
  kind: 'unary',
  request: GetLeaseUsageRequest,
  response: GetLeaseUsageResponse,
} as const

export const revokeUserLeasesMethod = {
  path: '/metastore.v1.Admin/RevokeUserLeases',
  kind: 'unary',
  request: RevokeUserLeasesRequest,
  response: RevokeUserLeasesResponse,
} as const

export const AdminService = {
  getRaftStatus: getRaftStatusMethod,
  getClusterStatus: getClusterStatusMethod,
  getPrefixSizes: getPrefixSizesMethod,
  getClientActivity: getClientActivityMethod,
  whoAmI: whoAmIMethod,
  logOut: logOutMethod,
  checkUserName: checkUserNameMethod,
  getLeaseUsage: getLeaseUsageMethod,
  revokeUserLeases: revokeUserLeasesMethod,
} as const
