import { warn } from '../listeners.js'
import { type Identity, newIdentity } from '../rollout/reporter.js'
import type { CacheStorage } from './snapshot-cache.js'

/** The process around a configuration, so that a simulation can replace it. */
export interface ConfigHost {
  /** Replaces the cache file. */
  readonly cache?: CacheStorage | undefined
  newIdentity(): Identity
  warn(message: string): void
  /** The code with which the process would exit now. */
  exitCode(): number
  /** Calls `listener` whenever the process has run out of work, until the result is called. */
  onIdle(listener: () => void): () => void
}

/** They share one listener, because Node warns of more than ten. */
const idleListeners = new Set<() => void>()

function announceIdle(): void {
  for (const listener of [...idleListeners]) listener()
}

export const processHost: ConfigHost = {
  newIdentity,
  warn,
  exitCode: () => Number(process.exitCode ?? 0),
  onIdle(listener) {
    if (idleListeners.size === 0) process.on('beforeExit', announceIdle)
    idleListeners.add(listener)
    return () => {
      idleListeners.delete(listener)
      if (idleListeners.size === 0) process.off('beforeExit', announceIdle)
    }
  },
}
