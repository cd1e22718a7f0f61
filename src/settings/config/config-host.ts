import { warn } from '../../client/listeners.js'
import { type Identity, newIdentity } from '../source/reporter.js'
import { type CacheStorage, cacheFileAt } from '../source/snapshot-cache.js'
import { StopSignals, type StopWatch } from './stop-signals.js'

/** The process around a configuration, so that a simulation can replace it. */
export interface ConfigHost {
  cacheAt(cacheFile: string): CacheStorage
  newIdentity(): Identity
  warn(message: string): void
  /** The code with which the process would exit now. */
  exitCode(): number
  /** Calls `listener` whenever the process has run out of work, until the result is called. */
  onIdle(listener: (code: number) => void): () => void
  /** Calls `listener` on SIGTERM or SIGINT. A process without a handler then exits once it has resolved. */
  onStop(listener: () => Promise<void>): StopWatch
}

const stopSignals = new StopSignals()

export const processHost: ConfigHost = {
  cacheAt: cacheFileAt,
  newIdentity,
  warn,
  exitCode: () => Number(process.exitCode ?? 0),
  onIdle: idleSubscriber(),
  onStop: (listener) => stopSignals.watch(listener),
}

/** All configurations share one listener, because Node warns of more than ten. */
function idleSubscriber(): ConfigHost['onIdle'] {
  const listeners = new Set<(code: number) => void>()
  const announce = (code: number): void => {
    for (const listener of [...listeners]) listener(Number(code))
  }
  return (listener) => {
    if (listeners.size === 0) process.on('beforeExit', announce)
    listeners.add(listener)
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) process.off('beforeExit', announce)
    }
  }
}
