import type { Route } from '../../../net/rpc/method.js'
import type { Store } from '../../../store/store.js'
import { UsersService } from '../../../wire/generated/services.js'
import { storeRoute } from '../call-options.js'

/** metastore.v1.Users. The store enforces permissions. */
export function usersRoutes({ auth }: Store): Route[] {
  return [
    storeRoute(UsersService.change, (request, options) => auth.changeUser(request, options)),
    storeRoute(UsersService.list, (_request, options) => auth.listUsers(options)),
  ]
}
