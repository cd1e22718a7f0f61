import type { Route } from '../../../net/rpc/method.js'
import type { Store } from '../../../store/store.js'
import { RulesService } from '../../../wire/generated/services.js'
import { storeRoute } from '../call-options.js'

/** metastore.v1.Rules. The store enforces permissions. */
export function rulesRoutes({ rules }: Store): Route[] {
  return [
    storeRoute(RulesService.list, (request, options) => rules.list(request, options)),
    storeRoute(RulesService.getSchema, (request, options) => rules.schema(request, options)),
    storeRoute(RulesService.change, (request, options) => rules.change(request, options)),
  ]
}
