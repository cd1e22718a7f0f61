// Generated from proto/ by `npm run generate`. Do not edit.
import {
  AuthDisableRequest,
  AuthDisableResponse,
  AuthEnableRequest,
  AuthEnableResponse,
  AuthenticateRequest,
  AuthenticateResponse,
  AuthRoleAddRequest,
  AuthRoleAddResponse,
  AuthRoleDeleteRequest,
  AuthRoleDeleteResponse,
  AuthRoleGetRequest,
  AuthRoleGetResponse,
  AuthRoleGrantPermissionRequest,
  AuthRoleGrantPermissionResponse,
  AuthRoleListRequest,
  AuthRoleListResponse,
  AuthRoleRevokePermissionRequest,
  AuthRoleRevokePermissionResponse,
  AuthStatusRequest,
  AuthStatusResponse,
  AuthUserAddRequest,
  AuthUserAddResponse,
  AuthUserChangePasswordRequest,
  AuthUserChangePasswordResponse,
  AuthUserDeleteRequest,
  AuthUserDeleteResponse,
  AuthUserGetRequest,
  AuthUserGetResponse,
  AuthUserGrantRoleRequest,
  AuthUserGrantRoleResponse,
  AuthUserListRequest,
  AuthUserListResponse,
  AuthUserRevokeRoleRequest,
  AuthUserRevokeRoleResponse,
} from '../index.js'

export const authEnableMethod = {
  path: '/etcdserverpb.Auth/AuthEnable',
  kind: 'unary',
  request: AuthEnableRequest,
  response: AuthEnableResponse,
} as const

export const authDisableMethod = {
  path: '/etcdserverpb.Auth/AuthDisable',
  kind: 'unary',
  request: AuthDisableRequest,
  response: AuthDisableResponse,
} as const

export const authStatusMethod = {
  path: '/etcdserverpb.Auth/AuthStatus',
  kind: 'unary',
  request: AuthStatusRequest,
  response: AuthStatusResponse,
} as const

export const authenticateMethod = {
  path: '/etcdserverpb.Auth/Authenticate',
  kind: 'unary',
  request: AuthenticateRequest,
  response: AuthenticateResponse,
} as const

export const userAddMethod = {
  path: '/etcdserverpb.Auth/UserAdd',
  kind: 'unary',
  request: AuthUserAddRequest,
  response: AuthUserAddResponse,
} as const

export const userGetMethod = {
  path: '/etcdserverpb.Auth/UserGet',
  kind: 'unary',
  request: AuthUserGetRequest,
  response: AuthUserGetResponse,
} as const

export const userListMethod = {
  path: '/etcdserverpb.Auth/UserList',
  kind: 'unary',
  request: AuthUserListRequest,
  response: AuthUserListResponse,
} as const

export const userDeleteMethod = {
  path: '/etcdserverpb.Auth/UserDelete',
  kind: 'unary',
  request: AuthUserDeleteRequest,
  response: AuthUserDeleteResponse,
} as const

export const userChangePasswordMethod = {
  path: '/etcdserverpb.Auth/UserChangePassword',
  kind: 'unary',
  request: AuthUserChangePasswordRequest,
  response: AuthUserChangePasswordResponse,
} as const

export const userGrantRoleMethod = {
  path: '/etcdserverpb.Auth/UserGrantRole',
  kind: 'unary',
  request: AuthUserGrantRoleRequest,
  response: AuthUserGrantRoleResponse,
} as const

export const userRevokeRoleMethod = {
  path: '/etcdserverpb.Auth/UserRevokeRole',
  kind: 'unary',
  request: AuthUserRevokeRoleRequest,
  response: AuthUserRevokeRoleResponse,
} as const

export const roleAddMethod = {
  path: '/etcdserverpb.Auth/RoleAdd',
  kind: 'unary',
  request: AuthRoleAddRequest,
  response: AuthRoleAddResponse,
} as const

export const roleGetMethod = {
  path: '/etcdserverpb.Auth/RoleGet',
  kind: 'unary',
  request: AuthRoleGetRequest,
  response: AuthRoleGetResponse,
} as const

export const roleListMethod = {
  path: '/etcdserverpb.Auth/RoleList',
  kind: 'unary',
  request: AuthRoleListRequest,
  response: AuthRoleListResponse,
} as const

export const roleDeleteMethod = {
  path: '/etcdserverpb.Auth/RoleDelete',
  kind: 'unary',
  request: AuthRoleDeleteRequest,
  response: AuthRoleDeleteResponse,
} as const

export const roleGrantPermissionMethod = {
  path: '/etcdserverpb.Auth/RoleGrantPermission',
  kind: 'unary',
  request: AuthRoleGrantPermissionRequest,
  response: AuthRoleGrantPermissionResponse,
} as const

export const roleRevokePermissionMethod = {
  path: '/etcdserverpb.Auth/RoleRevokePermission',
  kind: 'unary',
  request: AuthRoleRevokePermissionRequest,
  response: AuthRoleRevokePermissionResponse,
} as const

export const AuthService = {
  authEnable: authEnableMethod,
  authDisable: authDisableMethod,
  authStatus: authStatusMethod,
  authenticate: authenticateMethod,
  userAdd: userAddMethod,
  userGet: userGetMethod,
  userList: userListMethod,
  userDelete: userDeleteMethod,
  userChangePassword: userChangePasswordMethod,
  userGrantRole: userGrantRoleMethod,
  userRevokeRole: userRevokeRoleMethod,
  roleAdd: roleAddMethod,
  roleGet: roleGetMethod,
  roleList: roleListMethod,
  roleDelete: roleDeleteMethod,
  roleGrantPermission: roleGrantPermissionMethod,
  roleRevokePermission: roleRevokePermissionMethod,
} as const
