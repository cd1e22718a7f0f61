import type { MethodDescriptor, Route } from '../../../net/rpc/method.js'
import type { Store } from '../../../store/store.js'
import { AuthService } from '../../../wire/generated/services.js'
import type { ChangeAuth, MessageCodec, ResponseHeader } from '../../../wire/index.js'
import { storeRoute } from '../call-options.js'

/** etcdserverpb.Auth. */
export function authRoutes({ auth }: Store): Route[] {
  /** Serves an auth change. They all respond with only a header. */
  const change = <
    Field extends keyof ChangeAuth,
    Response extends { header: ResponseHeader | undefined },
  >(
    method: MethodDescriptor<NonNullable<ChangeAuth[Field]>, Response> & {
      readonly response: MessageCodec<Response>
    },
    field: Field,
  ) =>
    storeRoute(method, async (request, options) => {
      const response = method.response.create()
      response.header = (await auth.change({ [field]: request }, options)).header
      return response
    })
  return [
    storeRoute(AuthService.authStatus, async (_request, options) => {
      // A script asks right after `auth enable`, which another member may have acknowledged.
      await auth.untilCurrent({ ...options, withoutQuorum: true })
      return auth.status(options)
    }),
    storeRoute(AuthService.authenticate, (request, options) => auth.authenticate(request, options)),
    storeRoute(AuthService.userGet, ({ name }, options) => auth.user(name, options)),
    storeRoute(AuthService.userList, (_request, options) => auth.users(options)),
    storeRoute(AuthService.roleGet, ({ role }, options) => auth.role(role, options)),
    storeRoute(AuthService.roleList, (_request, options) => auth.roles(options)),
    change(AuthService.authEnable, 'enable'),
    change(AuthService.authDisable, 'disable'),
    change(AuthService.userAdd, 'userAdd'),
    change(AuthService.userDelete, 'userDelete'),
    change(AuthService.userChangePassword, 'userChangePassword'),
    change(AuthService.userGrantRole, 'userGrantRole'),
    change(AuthService.userRevokeRole, 'userRevokeRole'),
    change(AuthService.roleAdd, 'roleAdd'),
    change(AuthService.roleDelete, 'roleDelete'),
    change(AuthService.roleGrantPermission, 'roleGrantPermission'),
    change(AuthService.roleRevokePermission, 'roleRevokePermission'),
  ]
}
