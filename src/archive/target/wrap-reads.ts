import type { Target } from './target.js'

/** Returns a view of `target` in which each read, and each chunk of a stream, passes through `wrap`. */
export function wrapReads(
  target: Target,
  wrap: <Result>(name: string, read: () => Promise<Result>) => Promise<Result>,
): Target {
  return {
    locate: (name) => target.locate(name),
    put: (...args) => target.put(...args),
    delete: (...args) => target.delete(...args),
    close: () => target.close(),
    get: (name, options) => wrap(name, () => target.get(name, options)),
    size: (name, options) => wrap(name, () => target.size(name, options)),
    list: (folder, options) => wrap(folder, () => target.list(folder, options)),
    async *stream(name, options) {
      const chunks = target.stream(name, options)[Symbol.asyncIterator]()
      const next = () => wrap(name, () => chunks.next())
      try {
        for (let chunk = await next(); !chunk.done; chunk = await next()) yield chunk.value
      } finally {
        // Not awaited, because it queues behind a read that hangs.
        chunks.return?.().catch(() => {})
      }
    },
  }
}
