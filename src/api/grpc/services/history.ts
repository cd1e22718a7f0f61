import type { Route } from '../../../net/rpc/method.js'
import type { Store } from '../../../store/store.js'
import { HistoryService } from '../../../wire/generated/services.js'
import { storeRoute } from '../call-options.js'

/** metastore.v1.History. The store enforces permissions. */
export function historyRoutes({ history }: Store): Route[] {
  return [
    storeRoute(HistoryService.list, (request, options) => history.list(request, options)),
    storeRoute(HistoryService.info, (request, options) => history.info(request, options)),
    storeRoute(HistoryService.resolve, (request, options) => history.resolve(request, options)),
    storeRoute(HistoryService.diff, (request, options) => history.diff(request, options)),
    storeRoute(HistoryService.revision, (request, options) => history.revision(request, options)),
    storeRoute(HistoryService.rollback, (request, options) => history.rollback(request, options)),
  ]
}
