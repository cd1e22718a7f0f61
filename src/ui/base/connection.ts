/** After this long without a response to a probe, what is shown may be out of date. */
const lateAfterMs = 5000
const lostAfterMs = 30_000

let pending = new AbortController()
let responses = 0

export interface Reply {
  readonly status: number
  readonly body: string
}

/**
 * Sends a request, and returns undefined if no complete response arrives. It has no deadline of its
 * own, because a large request can take any time. Only {@link probe} gives it up.
 */
export async function send(
  path: string,
  options: RequestInit,
  cancellations: readonly (AbortSignal | undefined)[],
): Promise<Reply | undefined> {
  const signal = AbortSignal.any([pending.signal, ...cancellations.flatMap((each) => each ?? [])])
  try {
    const response = await fetch(path, { ...options, signal })
    const body = await response.text()
    responses++
    return { status: response.status, body }
  } catch {
    return undefined
  }
}

/**
 * Runs requests that a live member responds to at once, and calls `onLate` if it does not. When
 * they time out, so do all others, unless the member has responded to any in the meantime.
 */
export async function probe<T>(
  run: (signal: AbortSignal) => Promise<T>,
  onLate: () => void,
): Promise<T> {
  const own = new AbortController()
  const responsesBefore = responses
  const giveUp = () => {
    own.abort()
    if (responses > responsesBefore) return
    pending.abort()
    pending = new AbortController()
  }
  const timers = [setTimeout(onLate, lateAfterMs), setTimeout(giveUp, lostAfterMs)]
  try {
    return await run(own.signal)
  } finally {
    for (const timer of timers) clearTimeout(timer)
  }
}
