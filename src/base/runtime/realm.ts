// Type checks that hold across realms. Jest runs tests in a `vm` context with its own `Error`,
// `Promise` and `Uint8Array`, so `instanceof` is false there for values created by Node itself.
import { types } from 'node:util'

/** Whether `value` is an `Error` or a `DOMException` from any realm. */
export function isError(value: unknown): value is Error {
  if (value instanceof Error) return true
  const tag = Object.prototype.toString.call(value)
  return tag === '[object Error]' || tag === '[object DOMException]'
}

/** Whether `value` is a promise from any realm. Runs on hot paths, so it avoids the native `types.isPromise`. */
export function isPromise(value: unknown): value is Promise<unknown> {
  return (
    typeof value === 'object' &&
    value !== null &&
    typeof (value as Partial<Promise<unknown>>).then === 'function'
  )
}

/** Whether `value` is a `Uint8Array` or a `Buffer` from any realm. */
export function isUint8Array(value: unknown): value is Uint8Array {
  return types.isUint8Array(value)
}
