import type { CancelSignal } from '../../base/cancel-signal.js'
import type { CallOptions, Gate, Store } from '../store.js'
import type { WatchStream } from '../watch/index.js'

type Guard = (gate: Gate, run: () => never, signal: CancelSignal | undefined) => unknown

const request: Guard = (gate, run, signal) => gate.untilOpen(signal).then(run)

async function* stream(gate: Gate, run: () => AsyncIterable<unknown>, signal?: CancelSignal) {
  await gate.untilOpen(signal)
  yield* run()
}

function watch(gate: Gate, run: () => WatchStream): WatchStream {
  const watches = run()
  return {
    create: (init) => gate.whenOpen(() => watches.create(init)),
    cancel: (watchId) => gate.whenOpen(() => watches.cancel(watchId)),
    requestProgress: () => gate.whenOpen(() => watches.requestProgress()),
    drained: () => watches.drained(),
    close: () => watches.close(),
  }
}

/** A `service` has only requests. `internal` parts are not offered to the embedding program. */
type Treatment = Guard | 'service' | 'status' | 'internal'

const treatments: Readonly<Record<keyof Store, Treatment>> = {
  range: request,
  changes: request,
  put: request,
  deleteRange: request,
  txn: request,
  compact: request,
  defragment: request,
  leaseGrant: request,
  leaseRevoke: request,
  leaseKeepAlive: request,
  leaseTimeToLive: request,
  leaseLeases: request,
  hashKv: request,
  hash: request,
  moveLeader: request,
  alarm: request,
  downgrade: request,
  members: request,
  rangeStream: stream,
  snapshot: stream,
  watch,
  history: 'service',
  watchStatus: 'status',
  clusterVersion: 'status',
  header: 'status',
  getRaftStatus: 'status',
  storageStatus: 'status',
  close: 'status',
  auth: 'internal',
  cluster: 'internal',
  gate: 'internal',
  health: 'internal',
  imports: 'internal',
  leased: 'internal',
  prefixSizes: 'internal',
  revisionReader: 'internal',
}

/** Makes in-process requests, which pass no interceptor, wait for the store's gate. */
export function gatedStore<Gated extends Store>(store: Gated): Gated {
  const { gate } = store
  return gate.isOpen ? store : gated(store, gate, (name) => treatments[name as keyof Store])
}

function gated<Target extends object>(
  target: Target,
  gate: Gate,
  treatmentOf: (name: PropertyKey) => Treatment | undefined,
): Target {
  return new Proxy(target, {
    get(_target, name) {
      const value: unknown = Reflect.get(target, name, target)
      const treatment = treatmentOf(name)
      if (treatment === 'service') return gated(value as object, gate, () => request)
      if (typeof value !== 'function') return value
      return (...args: readonly unknown[]) => {
        const run = () => value.apply(target, args) as never
        if (gate.isOpen || typeof treatment !== 'function') return run()
        return treatment(gate, run, (args.at(-1) as CallOptions | undefined)?.signal)
      }
    },
  })
}
