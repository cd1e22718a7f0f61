import { isPromise } from '../runtime/realm.js'
import { clearInterval, maxTimerMs, setInterval } from './timers.js'

/**
 * Keeps the process alive while the program awaits an in-process server or client. Their sockets
 * and timers are unref'd, so a program that forgets to close them still exits.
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

  /** Keeps the process alive until the matching {@link unref}. */
  ref(): void {
    if (this.#count++ === 0) this.#timer = setInterval(() => {}, maxTimerMs)
  }

  unref(): void {
    if (--this.#count === 0) clearInterval(this.#timer)
  }
}

/**
 * Wraps `object` so that promises returned by its methods keep the process alive until they settle.
 */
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
