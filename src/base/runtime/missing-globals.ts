// Adds what metastore and its libraries need and Jest's jsdom environment lacks. Under Node's own
// globals it changes nothing. Import this module before classic-level.
import { TextDecoder, TextEncoder } from 'node:util'

addMissing(globalThis, { TextDecoder, TextEncoder })
// Jest 29 has an older AbortSignal. A caller's signals are of that class too.
addMissing(AbortSignal, { any })
addMissing(AbortSignal.prototype, { throwIfAborted })

/** Defines those of `members` that `target` lacks. */
export function addMissing(target: object, members: Record<string, unknown>): void {
  for (const [name, value] of Object.entries(members)) {
    if (name in target) continue
    Object.defineProperty(target, name, { value, writable: true, configurable: true })
  }
}

function throwIfAborted(this: AbortSignal): void {
  if (this.aborted) throw this.reason
}

function any(signals: Iterable<AbortSignal>): AbortSignal {
  const sources = [...signals]
  const controller = new AbortController()
  const follow = (): void => {
    const aborted = sources.find((source) => source.aborted)
    if (aborted === undefined) return
    for (const source of sources) source.removeEventListener('abort', follow)
    controller.abort(aborted.reason)
  }
  for (const source of sources) source.addEventListener('abort', follow)
  follow()
  return controller.signal
}
