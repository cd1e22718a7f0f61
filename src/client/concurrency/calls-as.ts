import type { Caller } from '../../base/caller.js'
import type { CallOptions, StoreCalls } from './store-calls.js'

type LocalStore = {
  readonly [Name in Exclude<keyof StoreCalls, 'admission' | 'urgentRange' | 'keepRevoked'>]: (
    request: Parameters<StoreCalls[Name]>[0],
    options: { readonly caller: Caller },
  ) => ReturnType<StoreCalls[Name]>
}

/** Adapts an in-process store for client code. Requests that name no caller are made as `caller`. */
export function callsAs(caller: Caller, store: LocalStore): StoreCalls {
  const identified = (options?: CallOptions) => ({ ...options, caller: options?.caller ?? caller })
  return {
    range: (request, options) => store.range(request, identified(options)),
    put: (request, options) => store.put(request, identified(options)),
    deleteRange: (request, options) => store.deleteRange(request, identified(options)),
    txn: (request, options) => store.txn(request, identified(options)),
    leaseGrant: (request, options) => store.leaseGrant(request, identified(options)),
    leaseRevoke: (request, options) => store.leaseRevoke(request, identified(options)),
    leaseKeepAlive: (request, options) => store.leaseKeepAlive(request, identified(options)),
    watch: (listener, options) => store.watch(listener, identified(options)),
  }
}
