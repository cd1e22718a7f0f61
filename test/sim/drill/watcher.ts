import type { KeyValue, WatchResponse } from '../../../src/wire/index.js'
import { Violation } from '../check/violation.js'
import { asUser, writtenRange } from './access.js'
import type { Site } from './site.js'

/** Watches the written keys, and resumes on any member when its own stops. */
export class Watcher {
  readonly #site: Site
  #seen: KeyValue[] = []
  /** Earlier events were compacted by a restore. */
  #firstRevision = 1
  #nextRevision = 1
  #mayBeCompacted = false
  #problem: string | undefined
  #watch: { isOpen(): boolean } | undefined

  constructor(site: Site) {
    this.#site = site
  }

  get revision(): number {
    return this.#nextRevision - 1
  }

  resume(): void {
    if (this.#problem !== undefined) throw new Violation(`a watcher ${this.#problem}`)
    if (this.#watch?.isOpen() || this.#site.names.size === 0) return
    const machine = this.#site.cluster.machine(this.#site.pick(this.#site.names))
    const { port } = machine
    if (!port?.isOpen) return
    const watch = { isOpen: () => machine.port === port && port.isOpen }
    const send = (response: WatchResponse) => {
      if (this.#watch === watch) this.#take(response)
      return true
    }
    this.#watch = watch
    const stream = port.services.store.watch({ send }, asUser)
    stream.create({ ...writtenRange, startRevision: this.#nextRevision })
  }

  stop(): void {
    this.#watch = undefined
  }

  /** @throws Violation unless it has seen each of `puts` that is not newer than its last event */
  verify(puts: ReadonlyMap<string, number>): void {
    const seen = new Map(this.#seen.map(({ key, modRevision }) => [`${key}`, modRevision]))
    if (seen.size < this.#seen.length) throw new Violation('a watcher saw a put twice')
    for (const [key, revision] of puts) {
      if (
        revision >= this.#firstRevision &&
        revision <= this.revision &&
        seen.get(key) !== revision
      )
        throw new Violation(`a watcher missed ${key} at revision ${revision}`)
    }
  }

  /** @throws Violation if it has seen a key that is not among `stored` */
  verifyStored(stored: ReadonlyMap<string, number>): void {
    this.verify(stored)
    const extra = this.#seen.find(({ key }) => !stored.has(`${key}`))
    if (extra !== undefined) throw new Violation(`a watcher saw ${extra.key}, which is not stored`)
  }

  /** Forgets what followed `revision`. */
  rewind(revision: number, isCompacted: boolean): void {
    this.#watch = undefined
    this.#firstRevision = Math.min(this.#firstRevision, revision + 1)
    this.#seen = this.#seen.filter(({ modRevision }) => modRevision <= revision)
    this.#nextRevision = Math.min(this.#nextRevision, revision + 1)
    this.#mayBeCompacted ||= isCompacted
  }

  #take({ events, canceled, cancelReason, compactRevision }: WatchResponse): void {
    for (const { kv } of events) {
      if (kv.modRevision < this.#nextRevision) this.#problem = `saw ${kv.key} out of order`
      this.#seen.push(kv)
      this.#nextRevision = kv.modRevision + 1
    }
    if (!canceled) return
    this.#watch = undefined
    if (compactRevision === 0) this.#site.note(`a watch was canceled: ${cancelReason}`)
    else if (!this.#mayBeCompacted) this.#problem = `was compacted at ${compactRevision}`
    else this.#firstRevision = this.#nextRevision = compactRevision
  }
}
