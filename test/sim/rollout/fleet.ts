import { asProgram } from '../../../src/base/caller.js'
import { prefixRange } from '../../../src/base/encoding/bytes.js'
import type { Random } from '../../../src/base/random.js'
import { deleteOp, EventType, putOp } from '../../../src/wire/index.js'
import type { SimulatedClock } from '../simulated-clock.js'
import { Ledger } from './ledger.js'
import { Pod, type Surroundings } from './pod.js'
import type { Server } from './server.js'
import type { Setup } from './setup.js'
import { type Kind, prefixes, storedKey } from './values.js'

/** The pods of one service, its store, and whoever changes them. */
export class Fleet implements Surroundings {
  readonly clock: SimulatedClock
  readonly random: Random
  readonly ledger: Ledger
  readonly pods: Pod[] = []
  /** The version that new pods get. */
  version = 1
  processes = 0
  private serial = 0

  constructor(
    readonly server: Server,
    readonly setup: Setup,
    readonly note: (line: string) => void,
  ) {
    this.clock = server.clock
    this.random = server.random
    this.ledger = new Ledger(setup, () => this.clock.nowMs())
    for (const prefix of prefixes) this.recordChanges(prefix)
  }

  /** Writes new values in one revision, even during an outage. An absent kind deletes the key. */
  async write(kinds: Record<string, Kind | 'next' | undefined>): Promise<void> {
    const success = Object.entries(kinds).map(([name, kind]) => {
      const key = Buffer.from(storedKey(name))
      if (kind === undefined) return deleteOp({ key })
      const detectable = (!this.setup.has('ready') && { hang: 'crash', sick: 'late' }[kind]) || kind
      return putOp({ key, value: Buffer.from(`${detectable}-${++this.serial}`) })
    })
    await this.clock.complete(this.server.store.txn({ success }, asProgram))
  }

  async compact(): Promise<void> {
    const { store } = this.server
    this.ledger.compactions.push(this.clock.nowMs())
    // A write elsewhere, because a revision can be compacted only once.
    const compacting = store
      .put({ key: Buffer.from('other') }, asProgram)
      .then(({ header }) => store.compact({ revision: header.revision }, asProgram))
    await this.clock.complete(compacting)
  }

  add(version = this.version): Pod {
    const pod = new Pod(this, version)
    this.ledger.disturb('arrival', pod.record)
    this.pods.push(pod)
    return pod
  }

  remove(pod: Pod): void {
    this.ledger.disturb(pod.isHealthy ? 'drain' : 'signal', pod.record)
    this.pods.splice(this.pods.indexOf(pod), 1)
    pod.remove()
  }

  /** `last` is the pod whose program started last. A number wraps around. */
  pod(name: string): Pod {
    if (name !== 'last') return this.pods[Number(name) % this.pods.length]
    const startOf = (pod: Pod) => pod.record.runs.at(-1)?.startMs ?? 0
    return this.pods.reduce((a, b) => (startOf(b) > startOf(a) ? b : a))
  }

  /** Replaces the pods a quarter at a time. If new ones do not serve, it goes back. */
  async upgrade(version: number): Promise<void> {
    const old = this.pods.filter((pod) => pod.version !== version)
    const batch = Math.ceil(old.length / 4)
    const previous = this.version
    this.version = version
    while (old.length > 0) {
      const leaving = old.splice(0, batch)
      const added = leaving.map(() => this.add())
      const isUp = await this.until(() => added.every((pod) => pod.isServing), 130_000)
      for (const pod of isUp ? leaving : added) this.remove(pod)
      if (isUp) continue
      this.version = previous
      for (const pod of this.pods.filter((each) => each.version !== previous)) {
        this.add()
        this.remove(pod)
      }
      return
    }
  }

  /** Returns whether the condition came true in time. */
  async until(condition: () => boolean, limitMs: number): Promise<boolean> {
    for (let waitedMs = 0; !condition(); waitedMs += 1000) {
      if (waitedMs >= limitMs) return false
      await this.clock.advance(1000)
    }
    return true
  }

  /** Waits until the network works, and good programs have served for longer than a lease lasts. */
  async settle(quietMs = 20_000): Promise<void> {
    const { ledger, clock, setup } = this
    const isQuiet = () => {
      const sinceMs = clock.nowMs() - quietMs - setup.probingMs
      return (
        Math.max(ledger.stored.atMs, ledger.retries.at(-1) ?? 0) < sinceMs &&
        ledger.disturbancesIn(sinceMs, Infinity).length === 0 &&
        this.pods.every(({ isServing, program }) => {
          return isServing && program.run.behaviour === 'good' && program.run.readyMs < sinceMs
        })
      )
    }
    const canServe = ({ record }: Pod) => ledger.canServe(record, clock.nowMs())
    await this.until(isQuiet, 130_000)
    if (this.pods.every(canServe)) await this.until(isQuiet, 12 * setup.turnMs + quietMs)
  }

  private recordChanges(prefix: string): void {
    const { ledger } = this
    const send = ({ events }) => {
      for (const { type, kv } of events) {
        const value = type === EventType.PUT ? kv.value.toString() : undefined
        ledger.change(kv.modRevision, kv.key.toString().slice(prefix.length), value)
      }
      return true
    }
    this.server.store.watch({ send }, asProgram).create(prefixRange(prefix))
  }
}
