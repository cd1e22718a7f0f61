import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { isTemporary } from '../../base/errors/error-kinds.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import type { Closing } from '../closing.js'
import { checkOnAccess, Retries } from '../concurrency/index.js'
import { callListener } from '../listeners.js'
import type { Leadership } from './lock.js'

export interface CampaignOptions {
  /** How long the other candidates wait if this process crashes as the leader. Defaults to 15. */
  readonly ttlSeconds?: number | undefined
  /** Aborting stops the campaign, and aborts the signal of the running work. */
  readonly signal?: CancelSignal | undefined
  /** Receives each error that the campaign recovers from, including the loss of leadership. */
  readonly onError?: ((error: MetastoreError) => unknown) | undefined
}

/** What a leader does. It must stop when `signal` aborts. */
export type CampaignWork<Result, Value = string> = (
  signal: AbortSignal,
  leadership: Leadership<Value>,
) => Result | PromiseLike<Result>

interface Campaign<Result, Value> extends Pick<CampaignOptions, 'signal' | 'onError'> {
  readonly clock: Clock
  /** Aborts when the client or its embedded server closes. */
  readonly closed: CancelSignal | undefined
  readonly closing: Closing | undefined
  readonly elect: () => Promise<Leadership<Value>>
  readonly work: CampaignWork<Result, Value>
}

/** Wins the election and runs the work, until the work finishes within one term. */
export async function campaign<Result, Value>(options: Campaign<Result, Value>): Promise<Result> {
  const { clock, elect, signal, closed, closing, onError } = options
  const retries = new Retries({ clock }, signal)
  for (;;) {
    let leadership: Leadership<Value> | undefined
    try {
      leadership = await elect()
      const term = runTerm(leadership, options)
      closing?.trackCallback(term)
      return await term
    } catch (error) {
      // From `elect`, `server-stopped` means that the embedded server is closed.
      const isClosed = leadership === undefined && hasCode(error, 'server-stopped')
      const mayPass = isTemporary(error) || hasCode(error, 'session-expired', 'not-elected')
      if (signal?.aborted || isClosed || !mayPass) throw error
      if (closed?.aborted) throw closed.reason
      if (onError !== undefined && error instanceof MetastoreError) callListener(onError, error)
    } finally {
      // If this fails, the lease expires. The outcome of the work matters more.
      await leadership?.resign().catch(() => {})
    }
    await retries.wait()
  }
}

/** @throws MetastoreError `session-expired` if leadership was lost, however the work ended */
async function runTerm<Result, Value>(
  leadership: Leadership<Value>,
  { work, signal, closed }: Campaign<Result, Value>,
): Promise<Result> {
  const { lost } = leadership
  const term = new AbortController()
  const causes = [lost, signal, closed]
  const stopIfDue = (): void => {
    const cause = causes.find((one) => one?.aborted)
    if (cause !== undefined) term.abort(cause.reason)
  }
  for (const cause of causes) cause?.addEventListener('abort', stopIfDue)
  checkOnAccess(term.signal, stopIfDue)
  try {
    term.signal.throwIfAborted()
    const result = await work(term.signal, leadership)
    lost.throwIfAborted()
    // The work was cut short, and not at the caller's request.
    if (closed?.aborted && !signal?.aborted) throw closed.reason
    return result
  } catch (error) {
    if (lost.aborted) throw lost.reason
    throw closed?.aborted && !signal?.aborted ? closed.reason : error
  } finally {
    for (const cause of causes) cause?.removeEventListener('abort', stopIfDue)
    // Stops whatever the work left running, before another candidate can take over.
    term.abort()
  }
}
