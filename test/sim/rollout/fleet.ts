import { asProgram } from '../../../src/base/caller.js'
import { prefixRange } from '../../../src/base/encoding/bytes.js'
import type { Random } from '../../../src/base/random.js'
import { deleteOp, EventType, type KeyValue, putOp } from '../../../src/wire/index.js'
import type { SimulatedClock } from '../simulated-clock.js'
import { Ledger } from './ledger.js'
import { Pod, type Surroundings } from './pod.js'
import type { Server } from './server.js'
import type { Setup } from './setup.js'
import { type Kind, keys, prefixes, reportPrefix, storedKey, type Values } from './values.js'

const compactionMs = 120_000

type Kinds = Record<string, Kind | 'next' | undefined>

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
    this.recordReports()
    if (setup.has('compacting')) this.compactRegularly(this.random.below(compactionMs))
  }

  /** Writes new values in one revision, which it returns, even during an outage. An absent kind deletes the key. */
  async write(kinds: Kinds): Promise<number> {
    return (await this.clock.complete(this.send(kinds))).header.revision
  }

  private send(kinds: Kinds) {
    const success = Object.entries(kinds).map(([name, kind]) => {
      const key = Buffer.from(storedKey(name))
      if (kind === undefined) return deleteOp({ key })
      const isUnseen = !this.setup.has('schema') && kind === 'invalid'
      const unprobed = !this.setup.has('ready') && { hang: 'crash', sick: 'late' }[kind]
      const detectable = isUnseen ? 'crash' : unprobed || kind
      return putOp({ key, value: Buffer.from(`${detectable}-${++this.serial}`) })
    })
    return this.server.store.txn({ success }, asProgram)
  }

  /** Writes stored values again, without a lease. An absent one is deleted. */
  async restore(values: Values, names = keys.filter((key) => key !== 'l')): Promise<void> {
    const success = names.map((name) => {
      const key = Buffer.from(storedKey(name))
      return values[name] ? putOp({ key, value: Buffer.from(values[name]) }) : deleteOp({ key })
    })
    await this.clock.complete(this.server.store.txn({ success }, asProgram))
  }

  /** Writes `l`, and lets it expire. */
  async lease(ttl: number, value = 'good-0'): Promise<void> {
    const { store } = this.server
    const { id: lease } = await store.leaseGrant({ ttl }, asProgram)
    const put = { key: Buffer.from(storedKey('l')), value: Buffer.from(value), lease }
    await store.put(put, asProgram)
    this.ledger.disturb('lease', undefined, (ttl + 2) * 1000)
  }

  /** Gives `l` a new value every 40 s. */
  rotate(durationMs: number): void {
    this.ledger.disturb('lease', undefined, durationMs)
    for (let delayMs = 0; delayMs < durationMs; delayMs += 40_000)
      this.clock.schedule(delayMs, () => void this.lease(45, `good-${++this.serial}`))
  }

  /** Gives `b` a new value twice per bake time. */
  churn(durationMs: number): void {
    this.ledger.disturb('changes', undefined, durationMs)
    for (let delayMs = 0; delayMs < durationMs; delayMs += this.setup.bakeMs / 2)
      this.clock.schedule(delayMs, () => void this.send({ b: 'good' }))
  }

  /** Writes a new `x`. For that long, the database rejects the older ones. */
  async rekey(durationMs: number): Promise<void> {
    const { ledger, setup, serial } = this
    ledger.disturb('database', undefined, durationMs, ({ x }) => Number(x?.split('-')[1]) > serial)
    // Without a probe, only an exit shows that a program is down.
    if (!setup.has('ready'))
      for (const { program } of this.pods.filter((pod) => pod.isServing))
        program.end('starved', setup.failureCode)
    await this.write({ x: 'good' })
  }

  async compact(): Promise<void> {
    const { store } = this.server
    // A write elsewhere, because a revision can be compacted only once.
    const { revision } = (await store.put({ key: Buffer.from('other') }, asProgram)).header
    this.ledger.compactions.push({ atMs: this.clock.nowMs(), revision })
    this.note(`revision ${revision} is compacted`)
    await store.compact({ revision }, asProgram)
  }

  private compactRegularly(delayMs: number): void {
    this.clock.schedule(delayMs, () => {
      void this.compact()
      this.compactRegularly(compactionMs)
    })
  }

  add(version = this.version): Pod {
    const pod = new Pod(this, version)
    this.pods.push(pod)
    return pod
  }

  remove(pod: Pod): void {
    this.pods.splice(this.pods.indexOf(pod), 1)
    pod.remove()
  }

  /** `last` is the pod whose program started last, and `oldest` the coordinator. A number wraps around. */
  pod(name: string): Pod {
    if (name === 'oldest') {
      const bornMs = (pod: Pod) => pod.life?.record.reports.at(-1)?.fromMs ?? Infinity
      return this.pods.reduce((a, b) => (bornMs(b) < bornMs(a) ? b : a))
    }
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
      const isUp = await this.until(() => added.every((pod) => pod.isServing), 40_000)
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

  /** Waits until the faults are over, no trial is under way and every program has been ready. */
  async settle(): Promise<void> {
    const { ledger, clock } = this
    const isQuiet = () =>
      ledger.stored.atMs < clock.nowMs() - 2000 &&
      ledger.record?.atMs < clock.nowMs() - 500 &&
      ledger.disturbancesIn(clock.nowMs(), Infinity).length === 0 &&
      [undefined, 'halted'].includes(ledger.record?.trial?.stage) &&
      this.pods.every(({ isServing, program }) => isServing && ledger.hasWorked(program.run))
    await this.until(isQuiet, this.setup.rolloutMs)
  }

  private recordChanges(prefix: string): void {
    this.watch(prefix, (name, { modRevision }, value) => {
      this.ledger.change(modRevision, name, value?.toString())
    })
  }

  private recordReports(): void {
    this.watch(reportPrefix, (name, _, value) => {
      if (!name.includes('/')) return this.ledger.report(name, value !== undefined)
      this.note(`the record is ${value?.toString().replace(/^.*?"stable"|,"marks":.*?]/g, '')}`)
      this.ledger.decide(JSON.parse(value.toString()))
    })
  }

  private watch(prefix: string, receive: (name: string, kv: KeyValue, value?: Buffer) => void) {
    const send = ({ events }) => {
      for (const { type, kv } of events) {
        const value = type === EventType.PUT ? kv.value : undefined
        receive(kv.key.toString().slice(prefix.length), kv, value)
      }
      return true
    }
    this.server.store.watch({ send }, asProgram).create(prefixRange(prefix))
  }
}
