import type { MirrorProgress, RemoteStore } from '../../src/client/index.js'
import type { Observations } from './observations.js'
import { replacing } from './planted-bugs.js'

/** A linearizable read of the source, with what had happened when it began. */
interface Read {
  readonly beganMs: number
  readonly acknowledgedKeys: number
  readonly keysBeforeRestore: number
}

/** One report of zero revisions behind. */
interface Zero {
  readonly read: Read
  /** The destination's history shows later what it held at that moment. */
  readonly destinationRevision: number
}

/** What a mirror reported, and which requests it had completed by then. */
export class MirrorStatuses {
  readonly zeros: Zero[] = []
  last: MirrorProgress | undefined
  count = 0
  #read: Read | undefined
  #destinationRevision = 1

  constructor(readonly seen: Observations) {}

  get isZero(): boolean {
    return this.last?.kind === 'following' && this.last.behind === 0
  }

  isZeroSince(sinceMs: number): boolean {
    return this.isZero && this.zeros.at(-1)?.read.beganMs > sinceMs
  }

  observingSource(source: RemoteStore): RemoteStore {
    const range: RemoteStore['range'] = async (request, options) => {
      const { acknowledgedKeys, keysBeforeRestore } = this.seen
      const beganMs = performance.now()
      const read = { beganMs, acknowledgedKeys: acknowledgedKeys.length, keysBeforeRestore }
      const response = await source.range(request, options)
      if (!request.revision && !request.serializable) this.#read = read
      return response
    }
    return replacing(source, { range })
  }

  observingDestination(destination: RemoteStore): RemoteStore {
    const observing = (method: 'range' | 'txn') => async (request, options) => {
      const response = await destination[method](request, options)
      this.#destinationRevision = Math.max(this.#destinationRevision, response.header.revision)
      return response
    }
    return replacing(destination, { range: observing('range'), txn: observing('txn') })
  }

  /** Each report of zero needs a read of its own. */
  add(progress: MirrorProgress): void {
    this.last = progress
    this.count++
    if (!this.isZero) return
    const read = this.#read
    this.#read = undefined
    if (read) this.zeros.push({ read, destinationRevision: this.#destinationRevision })
    else this.seen.report('mirror', 'reported zero that no new read of the source had confirmed')
  }

  /**
   * At each zero, the destination must have had every key that was acknowledged before the read began,
   * and none that a restore had discarded by then. `kept` has the source's keys after all restores.
   */
  async checkZeros(
    kept: ReadonlyMap<string, string>,
    destinationAt: (revision: number) => Promise<ReadonlyMap<string, string>>,
  ): Promise<void> {
    const { seen } = this
    for (const { read, destinationRevision } of this.zeros) {
      const copy = await destinationAt(destinationRevision)
      const missing = seen.acknowledgedKeys
        .slice(0, read.acknowledgedKeys)
        .find((key) => kept.has(key) && copy.get(key) !== kept.get(key))
      const discarded = seen.acknowledgedKeys
        .slice(0, read.keysBeforeRestore)
        .find((key) => !kept.has(key) && copy.has(key))
      if (missing) seen.report('mirror', `reported zero without ${missing}`)
      if (discarded)
        seen.report('mirror', `reported zero with ${discarded}, which a restore discarded`)
    }
  }
}
