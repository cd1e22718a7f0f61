import { reasonOf } from '../../parsing/request-flags.js'
import { withStore } from '../shared/client-flags.js'

type StoreArguments<T> = Parameters<typeof withStore<T>>

/** Like `withStore`, but every request carries `--reason`, because one command can take several. */
export function withAuditedStore<T>(
  command: StoreArguments<T>[0] & Parameters<typeof reasonOf>[0],
  process: StoreArguments<T>[1],
  work: StoreArguments<T>[2],
): Promise<T> {
  const reason = reasonOf(command)
  return withStore(command, process, (store, flags) => {
    store.defaultReason = reason
    return work(store, flags)
  })
}
