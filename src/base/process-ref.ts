import { isPromise } from './realm.js'
import { clearInterval, setInterval } from './timers.js'

const longestIntervalMs = 2 ** 31 - 1

/**
 * Keeps the process alive while a program waits for a server or client inside it. Their own sockets and timers do not,
 * so a program that forgets to close them still ends.
 */
export class ProcessRef {
  #timer: NodeJS.Timeout | undefined
  #count = 0

  /** Keeps the process alive until `work` has settled. Returns `work`. */
  during<T>(work: Promise<T>): Promise<T> {
    this.ref()
    const unref = () => this.unref()
    work.then(unref, unref)
    return work
  }

  /** Keeps the process alive until {@link unref} has been called as often as this. */
  ref(): void {
    if (this.#count++ === 0) this.#timer = setInterval(() => {}, longestIntervalMs)
  }

  unref(): void {
    if (--this.#count === 0) clearInterval(this.#timer)
  }
}

/** The same `object`, but each promise that its methods return keeps the process alive until it has settled. */
export function withProcessRef<T extends object>(processRef: ProcessRef, object: T): T {
  const methods = new Map<unknown, unknown>()
  return new Proxy(object, {
    get(target, name) {
      const known = methods.get(name)
      if (known !== undefined) return known
      const value: unknown = Reflect.get(target, name, target)
      if (typeof value !== 'function') return value
      const method = (...args: readonly unknown[]): unknown => {
        const result: unknown = value.apply(target, args)
        return isPromise(result) ? processRef.during(result) : result
      }
      methods.set(name, method)
      return method
    },
  })
}
