type AnyMethod = (...args: unknown[]) => unknown

/** Stands in the prototype for a method that is exchanged, and calls the one that counts now. */
type Dispatcher = AnyMethod & { readonly slot: { method: AnyMethod } }

/** Exchanges a method of a class for another one; returns what undoes it. */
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

/** It stays, because V8 throws compiled code away whenever a prototype changes, and each run of the simulator patches. */
function dispatcherOf(prototype: object, name: string): Dispatcher {
  const method = Object.getOwnPropertyDescriptor(prototype, name)?.value
  if (method === undefined) throw new Error(`nothing is called ${name} there any more`)
  if ('slot' in method) return method
  const slot = { method }
  function dispatch(this: unknown, ...args: unknown[]): unknown {
    return slot.method.apply(this, args)
  }
  const dispatcher = Object.assign(dispatch, { slot })
  Reflect.set(prototype, name, dispatcher)
  return dispatcher
}

/** Plants several changes; undone in the opposite order. */
export function patchAll(...patches: readonly (() => () => void)[]): () => void {
  const undo = patches.map((apply) => apply())
  return () => {
    for (const each of undo.reverse()) each()
  }
}
