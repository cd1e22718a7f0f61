import {
  type HistoryMethod,
  historyMethods,
  type StoreMethod,
  storeMethods,
} from '../../wire/generated/request-fields.js'
import type { EmbeddedMethod } from '../../wire/methods.js'
import type { Store, StoreHistory } from '../store.js'

/** The public methods that have no RPC. No step applies to them. */
type LocalMethod =
  'watchStatus' | 'clusterVersion' | 'header' | 'getRaftStatus' | 'storageStatus' | 'close'

/** The part of the store that the embedding program may use. Anything not listed is internal. */
export interface ProgramStore extends Pick<Store, StoreMethod | LocalMethod> {
  readonly history: ProgramHistory
}

export interface ProgramHistory extends Pick<StoreHistory, HistoryMethod> {}

export type Run = (...args: readonly unknown[]) => unknown

/** Adds one concern to a method, as an interceptor does to an RPC. Called once for each method. */
export type Step = (method: EmbeddedMethod, next: Run) => Run

/** Returns the public methods of `store`. Their requests pass through `steps`, in order. */
export function wrapStore(store: ProgramStore, steps: readonly Step[]): ProgramStore {
  return {
    ...wrapMethods(store, storeMethods, steps),
    history: wrapMethods(store.history, historyMethods, steps),
    watchStatus: () => store.watchStatus(),
    clusterVersion: () => store.clusterVersion(),
    header: () => store.header(),
    getRaftStatus: () => store.getRaftStatus(),
    storageStatus: () => store.storageStatus(),
    close: () => store.close(),
  }
}

function wrapMethods<Owner, Name extends keyof Owner>(
  owner: Owner,
  methods: Readonly<Record<Name, EmbeddedMethod>>,
  steps: readonly Step[],
): Pick<Owner, Name> {
  const entries = Object.entries<EmbeddedMethod>(methods).map(([name, method]) => {
    const run: Run = (...args) => (owner[name as Name] as Run)(...args)
    return [name, steps.reduceRight((next, step) => step(method, next), run)]
  })
  return Object.fromEntries(entries)
}
