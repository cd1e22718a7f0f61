import type { EventEmitter } from 'node:events'

/**
 * Passes whatever a listener of `emitter` throws to `onThrown`, and ignores `error` events that have no other listener.
 * Either would otherwise stop the process. This also covers the listeners that Node and libraries add.
 *
 * Use it only for emitters that belong to one connection. The remaining listeners of that event are skipped, so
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
