// Observes SIGTERM and SIGINT without taking them from the process.

import { clearTimeout, setTimeout } from '../../base/time/timers.js'

const signals: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT']
/** How long the observers may delay the default action of a signal. */
const patienceMs = 2000
/** Marks the listeners of every copy of this module, none of which is a handler of the program. */
const observerMark = Symbol.for('metastore.stopObserver')

export interface StopWatch {
  /**
   * Whether to also observe a signal that the program does not handle, and so delay its default action.
   * It is off at first, because a listener keeps the signal from ending a busy process.
   */
  setUrgent(isUrgent: boolean): void
  close(): void
}

interface Observer {
  readonly onStop: () => Promise<void>
  isUrgent: boolean
}

/** All observers share one listener per signal, because Node warns of more than ten. */
export class StopSignals {
  readonly #observers = new Set<Observer>()
  readonly #listener = Object.assign((signal: NodeJS.Signals) => void this.#receive(signal), {
    [observerMark]: true,
  })

  readonly #onNewListener = (event: string | symbol, listener: object): void => {
    if (observerMark in listener || !signals.some((signal) => signal === event)) return
    // The listener is added after this event. `queueMicrotask` may be faked by a test.
    void Promise.resolve().then(() => this.#listen())
  }

  /** Calls `onStop` before the program's own handlers. It must not reject. */
  watch(onStop: () => Promise<void>): StopWatch {
    const observer = { onStop, isUrgent: false }
    if (this.#observers.size === 0) process.on('newListener', this.#onNewListener)
    this.#observers.add(observer)
    this.#listen()
    return {
      setUrgent: (isUrgent) => {
        if (observer.isUrgent === isUrgent) return
        observer.isUrgent = isUrgent
        this.#listen()
      },
      close: () => {
        this.#observers.delete(observer)
        if (this.#observers.size === 0) process.off('newListener', this.#onNewListener)
        this.#listen()
      },
    }
  }

  /** The listener goes first and only once, so a handler that counts the listeners does not see it. */
  #listen(): void {
    const isUrgent = this.#observers.values().some((each) => each.isUrgent)
    for (const signal of signals) {
      const isHandled = hasHandler(signal)
      const isWanted = this.#observers.size > 0 && (isUrgent || isHandled)
      // Removing the only listener would drop a signal that is on its way.
      if (isWanted && !isHandled && process.listeners(signal).includes(this.#listener)) continue
      process.off(signal, this.#listener)
      if (isWanted) process.prependOnceListener(signal, this.#listener)
    }
  }

  async #receive(signal: NodeJS.Signals): Promise<void> {
    const isHandled = hasHandler(signal)
    const told = Promise.all([...this.#observers].map(({ onStop }) => onStop()))
    if (isHandled) return
    // The timer also keeps the process from exiting in another way meanwhile.
    const overdue = Promise.withResolvers<void>()
    const timer = setTimeout(overdue.resolve, patienceMs)
    await Promise.race([told, overdue.promise])
    clearTimeout(timer)
    process.off(signal, this.#listener)
    process.kill(process.pid, signal)
  }
}

function hasHandler(signal: NodeJS.Signals): boolean {
  return process.listeners(signal).some((listener) => !(observerMark in listener))
}
