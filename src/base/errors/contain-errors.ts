import type { EventEmitter } from 'node:events'

/**
 * Forwards exceptions thrown by the listeners of `emitter` to `onThrown`, and ignores unhandled
 * `error` events. Either would otherwise crash the process. This includes listeners added by Node
 * and libraries.
 * Use it only for per-connection emitters. The event's remaining listeners are skipped, so
 * `onThrown` must close the connection. It must not throw.
 */
export function containErrors(emitter: EventEmitter, onThrown: (thrown: unknown) => void): void {
  const emit = emitter.emit
  emitter.on('error', ignore)
  emitter.emit = (...event: Parameters<EventEmitter['emit']>): boolean => {
    try {
      return emit.apply(emitter, event)
    } catch (thrown) {
      onThrown(thrown)
      return true
    }
  }
}

function ignore(): void {}
