/** After this long without a response to a probe, what is shown may be out of date. */
const lateAfterMs = 5000
const lostAfterMs = 30_000

/** Counts each part of a response, because any shows that the member is alive. */
let responses = 0
/** The requests in progress, each with the count when it was sent or last received a part. */
const pending = new Map<AbortController, number>()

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
  const own = new AbortController()
  pending.set(own, responses)
  const signal = AbortSignal.any([own.signal, ...cancellations.flatMap((each) => each ?? [])])
  try {
    const response = await fetch(path, { ...options, signal })
    const onPart = () => pending.set(own, ++responses)
    onPart()
    const counter = new TransformStream<Uint8Array, Uint8Array>({
      transform(part, next) {
        onPart()
        next.enqueue(part)
      },
    })
    const body = await new Response(response.body?.pipeThrough(counter)).text()
    return { status: response.status, body }
  } catch {
    return undefined
  } finally {
    pending.delete(own)
  }
}

/**
 * Runs requests that a live member responds to at once, and calls `onLate` if it does not. After a
 * timeout it runs them again without a pause, so that every request lost in an outage is noticed.
 */
export async function probe<T>(
  run: (signal: AbortSignal) => Promise<T>,
  onLate: () => void,
): Promise<T> {
  for (;;) {
    const timeout = new AbortController()
    const before = responses
    let wasSilent = false
    const late = setTimeout(() => {
      // Otherwise, the probe only waits behind other requests.
      wasSilent = responses === before
      onLate()
    }, lateAfterMs)
    const lost = setTimeout(() => {
      timeout.abort()
      if (wasSilent) abandonUpTo(before)
    }, lostAfterMs)
    try {
      return await run(timeout.signal)
    } catch (error) {
      if (!timeout.signal.aborted) throw error
    } finally {
      clearTimeout(late)
      clearTimeout(lost)
    }
  }
}

/** Spares the requests that were sent or have received data after the member responded again. */
function abandonUpTo(lastResponse: number): void {
  for (const [request, sentAfter] of pending) if (sentAfter <= lastResponse) request.abort()
}
