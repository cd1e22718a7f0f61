import {
  type CancelSignal,
  type CancelSource,
  withLinkedSource,
} from '../../base/async/cancel-signal.js'
import { isTemporary } from '../../base/errors/error-kinds.js'
import { hasCode } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import { Retries } from '../concurrency/index.js'

const backoff = { firstMs: 50, maxMs: 2000 }
/** Attempts at a first load that is interrupted by a disconnect, overload or a compaction. */
const maxFirstLoads = 5

export interface ReloadOptions {
  readonly clock: Clock
  readonly closed: CancelSignal
  /** Loads the keys and follows them. Resolves with the reason why it stopped. */
  runSession(source: CancelSource, onInSync: () => void): Promise<unknown>
  hasLoaded(): boolean
  /** Returns whether to keep trying although the first load has failed. */
  outlasts?(error: unknown): Promise<boolean>
  onInterrupted(): void
  /** Receives the errors that waiting will not cure, each once in a row. */
  onError(error: unknown): void
}

/**
 * Runs one session of a live copy after another until it is closed.
 * @throws MetastoreError if the first load fails, or the client or embedded server is closed
 */
export async function keepReloading(options: ReloadOptions): Promise<void> {
  const { clock, closed } = options
  const retries = new Retries({ clock }, closed, { backoff })
  let lastError: string | undefined
  const onInSync = (): void => {
    lastError = undefined
  }
  while (!closed.aborted) {
    const startMs = clock.nowMs()
    const error = await withLinkedSource(closed, (source) => options.runSession(source, onInSync))
    if (closed.aborted) return
    if (hasCode(error, 'client-closed')) throw error
    const givesUp = !options.hasLoaded() && failsFirstLoad(error, retries.count + 1)
    if (givesUp && !(await options.outlasts?.(error))) throw error
    options.onInterrupted()
    // A service that runs on its last values would otherwise never hear of a bad certificate.
    const isNotable = !isOutage(error) || hasCode(error, 'tls-failed')
    if (isNotable && String(error) !== lastError) options.onError(error)
    lastError = String(error)
    if (options.hasLoaded() && clock.nowMs() - startMs > backoff.maxMs) retries.reset()
    await retries.pause()
  }
}

function failsFirstLoad(error: unknown, attempts: number): boolean {
  return (
    attempts >= maxFirstLoads ||
    !hasCode(error, 'compacted', 'connection-lost', 'too-many-requests')
  )
}

/** Whether a reload is expected to cure `error`, so that `inSync` says all there is to say. */
export function isOutage(error: unknown): boolean {
  // It may be a denial even without a `detail`: some versions of `etcd grpc-proxy` give no reason.
  if (hasCode(error, 'watch-canceled')) return false
  return isTemporary(error) || hasCode(error, 'compacted', 'future-revision')
}
