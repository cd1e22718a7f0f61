// A loop over buffered items runs entirely in microtasks, so no timer fires and no socket is read
// until the buffer is empty. All such loops share one budget, because they share one event loop.

import type { Clock } from '../base/time/clock.js'
import { setImmediate } from '../base/time/timers.js'

const sliceMs = 10

interface Slice {
  readonly endMs: number
  readonly nextTurn: Promise<void>
  isAwaited: boolean
}

const slices = new WeakMap<Clock, Slice>()

/**
 * Call between items, and await the result if there is one. It is undefined until the event loop
 * has been held up for 10 ms, so a loop that keeps up never waits. Fake timers do not affect it.
 */
export function turnIfDue(clock: Clock): Promise<void> | undefined {
  const slice = slices.get(clock) ?? startSlice(clock)
  if (clock.nowMs() < slice.endMs) return undefined
  slice.isAwaited = true
  return slice.nextTurn
}

function startSlice(clock: Clock): Slice {
  const nextTurn = new Promise<void>((resolve) => {
    setImmediate(() => {
      // The loops that resume now handle an item before they ask again, which must count.
      if (slice.isAwaited) startSlice(clock)
      else slices.delete(clock)
      resolve()
    })
  })
  const slice: Slice = { endMs: clock.nowMs() + sliceMs, nextTurn, isAwaited: false }
  slices.set(clock, slice)
  return slice
}
