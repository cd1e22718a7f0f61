import { quote } from '../../base/encoding/quoting.js'
import type { MetastoreError } from '../../base/errors/errors.js'
import type { KeyValue } from '../../wire/index.js'
import type { WaitObserver } from '../concurrency/index.js'
import { warn } from '../listeners.js'
import { OutageWarning, type OutageWarningOptions } from '../outage-warning.js'

/** `timeoutMs` is undefined if the caller reports outages. */
export interface WaitWarningOptions extends OutageWarningOptions {
  readonly name: Buffer
}

/** Warns, once for each cause, that a wait for a lock or leadership may never finish. */
export class WaitWarnings implements WaitObserver {
  readonly #options: WaitWarningOptions
  readonly #outage: OutageWarning
  #hasWarnedOfKey = false

  constructor(options: WaitWarningOptions) {
    this.#options = options
    const subject = `for the lock or election ${quote(options.name.toString())}`
    this.#outage = new OutageWarning(options, subject, 'pass a signal to limit the wait')
  }

  needsServer(error?: MetastoreError): void {
    this.#outage.start(error)
  }

  waitsFor(predecessor: KeyValue): void {
    this.stop()
    if (this.#hasWarnedOfKey || isContender(predecessor)) return
    this.#hasWarnedOfKey = true
    warn(
      `the lock or election ${quote(this.#options.name.toString())} waits until the ordinary key ` +
        `${quote(predecessor.key.toString())} is deleted; use a name that is not a prefix of your data`,
    )
  }

  /** Forgets the current outage. */
  stop(): void {
    this.#outage.stop()
  }
}

/** A contender's key ends with its lease ID: in decimal for etcd3, and otherwise in hexadecimal. */
function isContender({ key, lease }: KeyValue): boolean {
  return lease !== 0n && [16, 10].some((radix) => key.toString().endsWith(lease.toString(radix)))
}
