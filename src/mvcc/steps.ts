import { isPromise } from '../base/realm.js'

/**
 * Work that may have to wait for the disk. It yields the promises for which it waits. If there are none, it runs
 * to its end synchronously, so the same code serves both cases without the cost of a promise.
 */
export type Steps<T> = Generator<Promise<unknown>, T, unknown>

/** Lets other work of the process run. Rejects when the result is no longer needed. */
export type Pause = () => Promise<void>

/** Runs the work. Returns a plain value if it did not have to wait, and a promise otherwise. */
export function runSteps<T>(steps: Steps<T>): T | Promise<T> {
  const first = steps.next()
  return first.done ? first.value : continueSteps(steps, first.value)
}

/** Waits for a promise inside such work. Returns a plain value at once. */
export function* settled<T>(value: T | Promise<T>): Steps<T> {
  return isPromise(value) ? ((yield value) as T) : value
}

async function continueSteps<T>(steps: Steps<T>, awaited: Promise<unknown>): Promise<T> {
  let pending = awaited
  for (;;) {
    const outcome = await pending.then(
      (value) => ({ value }),
      (error: unknown) => ({ error }),
    )
    const next = 'error' in outcome ? steps.throw(outcome.error) : steps.next(outcome.value)
    if (next.done) return next.value
    pending = next.value
  }
}
