import { isPromise } from '../../base/runtime/realm.js'

/**
 * A computation that may wait for I/O by yielding promises. If it yields none, it completes
 * synchronously with no promise overhead.
 */
export type Steps<T> = Generator<Promise<unknown>, T, unknown>

/** Yields to the event loop. Rejects if the result is no longer needed. */
export type Pause = () => Promise<void>

/** How one client's read waits for the event loop and the disk. */
export interface ReadTurns {
  readonly pause: Pause
  /** Runs `read`, which fetches a batch of rows, in the client's turn. */
  load<Rows>(read: () => Rows | Promise<Rows>): Rows | Promise<Rows>
}

/** Runs the work. Returns a plain value if it did not have to wait, and a promise otherwise. */
export function runSteps<T>(steps: Steps<T>): T | Promise<T> {
  const first = steps.next()
  return first.done ? first.value : continueSteps(steps, first.value)
}

/** The equivalent of `await` inside {@link Steps}. Does not yield for a plain value. */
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
