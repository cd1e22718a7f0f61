import type { CallOptions, Gate } from '../store.js'
import type { WatchStream } from '../watch/index.js'
import type { Run, Step } from './wrap-store.js'

/** Makes in-process requests, which pass no interceptor, wait for the store's gate. */
export function gateStep(gate: Gate): Step {
  return ({ takes, isStream }, next) => {
    const whenShut = takes === 'sink' ? watch : isStream ? stream : request
    return (...args) => (gate.isOpen ? next(...args) : whenShut(gate, next, args))
  }
}

function request(gate: Gate, next: Run, args: readonly unknown[]): Promise<unknown> {
  return untilOpen(gate, args).then(() => next(...args))
}

async function* stream(gate: Gate, next: Run, args: readonly unknown[]): AsyncGenerator<unknown> {
  await untilOpen(gate, args)
  yield* next(...args) as AsyncIterable<unknown>
}

function watch(gate: Gate, next: Run, args: readonly unknown[]): WatchStream {
  const watches = next(...args) as WatchStream
  return {
    create: (init) => gate.whenOpen(() => watches.create(init)),
    cancel: (watchId) => gate.whenOpen(() => watches.cancel(watchId)),
    requestProgress: () => gate.whenOpen(() => watches.requestProgress()),
    drained: () => watches.drained(),
    close: () => watches.close(),
  }
}

function untilOpen(gate: Gate, args: readonly unknown[]): Promise<void> {
  return gate.untilOpen((args.at(-1) as CallOptions | undefined)?.signal)
}
