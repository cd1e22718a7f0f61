import { hasCode, MetastoreError } from '../errors/errors.js'

/** Called on cancellation. The object form avoids allocating a closure. */
export type CancelListener = (() => void) | { handleEvent(): void }

/**
 * The subset of AbortSignal that metastore uses. Internal code uses {@link CancelSource}, because
 * creating an AbortController costs about 10% of a request's CPU time.
 */
export interface CancelSignal {
  readonly aborted: boolean
  readonly reason: unknown
  /** `listener` is called at most once. Adding one to an aborted signal does nothing. */
  addEventListener(type: 'abort', listener: CancelListener, options?: { once: boolean }): void
  removeEventListener(type: 'abort', listener: CancelListener): void
}

export function isSignal(value: unknown): value is CancelSignal {
  if (typeof value !== 'object' || value === null) return false
  const { aborted, addEventListener, removeEventListener } = value as Partial<CancelSignal>
  return (
    typeof aborted === 'boolean' &&
    typeof addEventListener === 'function' &&
    typeof removeEventListener === 'function'
  )
}

/** A {@link CancelSignal} that its owner can abort. */
export class CancelSource implements CancelSignal {
  aborted = false
  reason: unknown
  /** Stored separately, because most signals have only one listener. */
  #first: CancelListener | undefined
  #others: CancelListener[] | undefined

  addEventListener(_type: 'abort', listener: CancelListener): void {
    if (this.aborted) return
    if (this.#others !== undefined) this.#others.push(listener)
    else if (this.#first === undefined) this.#first = listener
    else this.#others = [listener]
  }

  removeEventListener(_type: 'abort', listener: CancelListener): void {
    if (this.#first === listener) {
      this.#first = undefined
      return
    }
    const index = this.#others?.indexOf(listener) ?? -1
    if (index >= 0) this.#others?.splice(index, 1)
  }

  /** Notifies the listeners. Idempotent. */
  abort(reason: unknown): void {
    if (this.aborted) return
    this.aborted = true
    this.reason = reason
    const first = this.#first
    const others = this.#others
    this.#first = undefined
    this.#others = undefined
    if (first !== undefined) notify(first)
    if (others !== undefined) for (const listener of others) notify(listener)
  }
}

function notify(listener: CancelListener): void {
  if (typeof listener === 'function') listener()
  else listener.handleEvent()
}

/**
 * The error for a read whose signal aborted. An embedding program can abort with any value, so
 * anything but a MetastoreError is reported as a cancellation.
 */
export function readCanceledError(reason: unknown): MetastoreError {
  return reason instanceof MetastoreError ? reason : new MetastoreError('context-canceled')
}

/**
 * The error for a write whose signal aborted. The write may still be applied. A shutdown is not
 * reported as a cancellation, which etcd's Go client would retry.
 */
export function writeCanceledError(reason: unknown): MetastoreError {
  if (hasCode(reason, 'server-stopped')) return reason
  const late = hasCode(reason, 'deadline-exceeded')
  return new MetastoreError(late ? 'request-timed-out' : 'request-canceled')
}

/**
 * Settles like `work`, or rejects with `errorOf(reason)` as soon as `signal` aborts. The work
 * itself is not canceled, as others may be waiting for it.
 */
export async function abortable<T>(
  work: Promise<T>,
  signal: CancelSignal | undefined,
  errorOf: (reason: unknown) => unknown = (reason) => reason,
): Promise<T> {
  if (signal === undefined) return work
  const { promise: aborted, reject } = Promise.withResolvers<never>()
  const abort = (): void => reject(errorOf(signal.reason))
  if (signal.aborted) abort()
  signal.addEventListener('abort', abort)
  try {
    return await Promise.race([work, aborted])
  } finally {
    signal.removeEventListener('abort', abort)
  }
}

/**
 * Calls `run` with a new source that aborts with `reasonOf(reason)` when `signal` does. It can also
 * be aborted independently.
 */
export async function withLinkedSource<T>(
  signal: CancelSignal | undefined,
  run: (source: CancelSource) => Promise<T>,
  reasonOf: (reason: unknown) => unknown = (reason) => reason,
): Promise<T> {
  const source = new CancelSource()
  const abort = (): void => source.abort(reasonOf(signal?.reason))
  if (signal?.aborted) abort()
  signal?.addEventListener('abort', abort)
  try {
    return await run(source)
  } finally {
    signal?.removeEventListener('abort', abort)
  }
}

/** For APIs that need a native signal. It listens to `source` for as long as that exists. */
export function toAbortSignal(source: CancelSignal): AbortSignal {
  if (source.aborted) return AbortSignal.abort(source.reason)
  const controller = new AbortController()
  source.addEventListener('abort', () => controller.abort(source.reason))
  return controller.signal
}
