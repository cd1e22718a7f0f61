import type { Route } from '../../net/rpc/method.js'
import type { CallOptions, Store } from '../../store/store.js'
import {
  AuthDisableResponse,
  AuthEnableResponse,
  AuthRoleAddResponse,
  AuthRoleDeleteResponse,
  AuthRoleGrantPermissionResponse,
  AuthRoleRevokePermissionResponse,
  AuthUserAddResponse,
  AuthUserChangePasswordResponse,
  AuthUserDeleteResponse,
  AuthUserGrantRoleResponse,
  AuthUserRevokeRoleResponse,
  type ChangeAuth,
  type MessageCodec,
  type ResponseHeader,
} from '../../wire/index.js'
import { storeRoute } from './call-options.js'
import { AuthService } from './generated/services.js'

/** etcdserverpb.Auth. */
export function authRoutes({ auth }: Store): Route[] {
  return [
    storeRoute(AuthService.authStatus, (_request, options) => auth.status(options)),
    storeRoute(AuthService.authenticate, (request, options) => auth.authenticate(request, options)),
    storeRoute(AuthService.userGet, ({ name }, options) => auth.user(name, options)),
    storeRoute(AuthService.userList, (_request, options) => auth.users(options)),
    storeRoute(AuthService.roleGet, ({ role }, options) => auth.role(role, options)),
    storeRoute(AuthService.roleList, (_request, options) => auth.roles(options)),
    ...changeRoutes(auth),
  ]
}

function changeRoutes(auth: Store['auth']): Route[] {
  const change = changeHandler(auth)
  return [
    storeRoute(
      AuthService.authEnable,
      change((enable) => ({ enable }), AuthEnableResponse),
    ),
    storeRoute(
      AuthService.authDisable,
      change((disable) => ({ disable }), AuthDisableResponse),
    ),
    storeRoute(
      AuthService.userAdd,
      change((userAdd) => ({ userAdd }), AuthUserAddResponse),
    ),
    storeRoute(
      AuthService.userDelete,
      change((userDelete) => ({ userDelete }), AuthUserDeleteResponse),
    ),
    storeRoute(
      AuthService.userChangePassword,
      change((userChangePassword) => ({ userChangePassword }), AuthUserChangePasswordResponse),
    ),
    storeRoute(
      AuthService.userGrantRole,
      change((userGrantRole) => ({ userGrantRole }), AuthUserGrantRoleResponse),
    ),
    storeRoute(
      AuthService.userRevokeRole,
      change((userRevokeRole) => ({ userRevokeRole }), AuthUserRevokeRoleResponse),
    ),
    storeRoute(
      AuthService.roleAdd,
      change((roleAdd) => ({ roleAdd }), AuthRoleAddResponse),
    ),
    storeRoute(
      AuthService.roleDelete,
      change((roleDelete) => ({ roleDelete }), AuthRoleDeleteResponse),
    ),
    storeRoute(
      AuthService.roleGrantPermission,
      change((roleGrantPermission) => ({ roleGrantPermission }), AuthRoleGrantPermissionResponse),
    ),
    storeRoute(
      AuthService.roleRevokePermission,
      change(
        (roleRevokePermission) => ({ roleRevokePermission }),
        AuthRoleRevokePermissionResponse,
      ),
    ),
  ]
}

/** Builds handlers for auth changes, which all respond with only a header. */
function changeHandler(auth: Store['auth']) {
  return <Request, Response extends { header: ResponseHeader | undefined }>(
    changeOf: (request: Request) => Partial<ChangeAuth>,
    codec: Pick<MessageCodec<Response>, 'create'>,
  ) =>
    async (request: Request, options: CallOptions): Promise<Response> => {
      const response = codec.create()
      response.header = (await auth.change(changeOf(request), options)).header
      return response
    }
}
