type AnyMethod = (...args: unknown[]) => unknown

/** Replaces a patched method on the prototype and forwards to its current implementation. */
type Dispatcher = AnyMethod & { readonly slot: { method: AnyMethod } }

/** Replaces a method of a class. Returns a function that restores it. */
export function patch<Method>(
  prototype: object,
  name: string,
  exchange: (original: Method) => Method,
): () => void {
  const { slot } = dispatcherOf(prototype, name)
  const original = slot.method
  slot.method = exchange(original as Method) as AnyMethod
  return () => {
    slot.method = original
  }
}

/**
 * The dispatcher is never removed: every simulator run applies patches, and V8 discards optimized
 * code whenever a prototype changes.
 */
function dispatcherOf(prototype: object, name: string): Dispatcher {
  const method = Object.getOwnPropertyDescriptor(prototype, name)?.value
  if (method === undefined) throw new Error(`cannot patch ${name}: no such method`)
  if ('slot' in method) return method
  const slot = { method }
  function dispatch(this: unknown, ...args: unknown[]): unknown {
    return slot.method.apply(this, args)
  }
  const dispatcher = Object.assign(dispatch, { slot })
  Reflect.set(prototype, name, dispatcher)
  return dispatcher
}

/** Applies several patches, which are undone in reverse order. */
export function patchAll(...patches: readonly (() => () => void)[]): () => void {
  const undo = patches.map((apply) => apply())
  return () => {
    for (const each of undo.reverse()) each()
  }
}
