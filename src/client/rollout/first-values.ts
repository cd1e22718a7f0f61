import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { changeRevisionOf } from '../config/change-revision.js'
import { hasSameContents, type PrefixSnapshot } from '../config/prefix-snapshot.js'
import type { FallbackList } from './fallback-list.js'
import type { Turn } from './rollout.js'
import type { WaiterOptions } from './turn-waiter.js'

export interface FirstValuesOptions<Values>
  extends Pick<WaiterOptions<Values>, 'rollout' | 'report' | 'sourceOf' | 'onRejected'> {
  /** Receives the reason for a start with rejected values, in the place of `report`. */
  readonly onLastResort?: (message: string) => void
}

export interface FirstValues<Values> {
  /** What to start with instead of the stored values. */
  readonly fallback?: Values
  /** Whether the fleet rejects the stored values. */
  readonly isRejected: boolean
  readonly turn: Turn | undefined
}

/**
 * Fills `fallbacks`, decides whether a start uses the stored values, and logs why if that is unusual.
 * @param cached newest first
 */
export async function chooseFirstValues<Values>(
  { rollout, sourceOf, report, onRejected, onLastResort = report }: FirstValuesOptions<Values>,
  fallbacks: FallbackList<Values>,
  { offered, cached }: { readonly offered: Values; readonly cached: readonly PrefixSnapshot[] },
  signal: CancelSignal,
): Promise<FirstValues<Values>> {
  const stored = sourceOf(offered)
  const known = await rollout.fallbacks(stored, cached, signal)
  await fallbacks.adopt(known)
  const [fallback] = fallbacks.otherThan(offered)
  const isCached = cached.some((each) => hasSameContents(each, stored))
  const has = { hasFallback: fallback !== undefined, isCached }
  const { defers, wasKilled, verdict, turn } = await rollout.start(stored, has, signal)
  const isRejected = verdict !== undefined
  let why = 'are being tried on another instance'
  if (verdict) why = `are rejected (${verdict.reason})`
  else if (wasKilled) why = 'were in their first minute when this instance was killed'
  if (defers && fallback) {
    const source = sourceOf(fallback)
    report(`starting with revision ${changeRevisionOf(source)}: the stored values ${why}`)
    if (verdict) onRejected(stored, verdict.reason, source)
    fallbacks.remove(offered)
    return { fallback, isRejected, turn }
  }
  if (isRejected) {
    const { lostRevision } = known
    let lack = 'there are no last good values'
    if (fallback) lack = 'the last good values have failed on this host'
    else if (lostRevision) lack = `the last good revision, ${lostRevision}, has been compacted`
    onLastResort(`trying the stored values although they ${why}: ${lack}`)
  }
  return { isRejected, turn }
}
