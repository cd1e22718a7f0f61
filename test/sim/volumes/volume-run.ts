import { hasCode, messageOf } from '../../../src/base/errors/errors.js'
import type { Random } from '../../../src/base/random.js'
import type { ReplicatedStore } from '../../../src/store/index.js'
import type { Bound } from '../../support/bound-store.js'
import { seededRandom } from '../../support/seeded-random.js'
import { Violation } from '../check/violation.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { Ledger } from './ledger.js'

const stepMs = 250
const rounds = 2
const allWrites = { key: Buffer.from('write-'), rangeEnd: Buffer.from('write.'), keysOnly: true }

/**
 * Loses any number of volumes, and starts the members in any order, with the flags of the files in
 * `deploy/`. Returns what happened in each round.
 * @throws Violation
 */
export function runVolumeSeed(
  seed: number,
  note: (line: string) => void = () => {},
): Promise<string[]> {
  return new VolumeRun(seed, note).play()
}

class VolumeRun {
  readonly #random: Random
  readonly #names: readonly string[]
  readonly #cluster: SimulatedCluster
  readonly #ledger: Ledger
  readonly #note: (line: string) => void
  /** The members that a supervisor keeps running. */
  readonly #wanted = new Set<string>()
  /** The members with a volume that is new, and has not caught up. */
  readonly #empty: Set<string>
  /**
   * Set once a quorum of volumes is empty, which can form another cluster. The other members still
   * owe their readers this many writes.
   */
  #writesBeforeSplit: number | undefined
  #violation: Violation | undefined

  constructor(seed: number, note: (line: string) => void) {
    this.#random = seededRandom(seed ^ 0x5bd1e995)
    const names = ['a', 'b', 'c', 'd', 'e'].slice(0, this.#pick([3, 3, 3, 3, 4, 5, 5]))
    const flags = [
      `--engine=${this.#pick(['level', 'memory'])}`,
      '--auto-replace',
      '--auto-replace-after=2s',
      '--wait-cluster-ready-timeout=1s',
    ]
    const storage = {
      segmentBytes: 1 << 14,
      snapshotThresholdBytes: this.#pick([1 << 10, 1 << 20]),
    }
    this.#names = names
    this.#empty = new Set(names)
    this.#cluster = new SimulatedCluster({ names, flags, seed, tuning: { storage } })
    this.#ledger = new Ledger(this.#cluster, names)
    this.#note = (line) => note(`${this.#cluster.clock.nowMs()} ${line}`)
    this.#note(`${names.length} members, ${flags[0]}`)
  }

  async play(): Promise<string[]> {
    const outcomes: string[] = []
    const quorum = Math.floor(this.#names.length / 2) + 1
    const first = this.#random.below(3) === 0 ? quorum : this.#names.length
    await this.#recover(this.#shuffled().slice(0, first))
    for (let round = 0; round < rounds; round++) {
      const behind = await this.#leaveSomeBehind()
      this.#loseVolumes()
      const hasSplit = this.#empty.size >= quorum
      if (hasSplit) this.#writesBeforeSplit = this.#ledger.acknowledged.length
      await this.#startInAnyOrder(behind)
      if (this.#names.length - this.#empty.size < quorum) {
        outcomes.push(hasSplit ? 'most volumes lost' : 'half of the volumes lost')
        await this.#run(8000)
        await this.#requireAgreement()
        break
      }
      await this.#recover(this.#names)
      outcomes.push('replaced')
    }
    await this.#audit()
    return outcomes
  }

  /** Writes reach only some of the disks. */
  async #leaveSomeBehind(): Promise<string[]> {
    await this.#run(500)
    const behind = this.#shuffled().slice(0, this.#random.below(this.#names.length >> 1) + 1)
    if (this.#random.below(2) === 0) this.#cluster.partition(...behind)
    else for (const name of behind) this.#kill(name)
    this.#note(`${behind} fall behind`)
    await this.#run(stepMs + this.#random.below(3000))
    return behind
  }

  #loseVolumes(): void {
    const count = this.#pick([1, 1, 1, 2, 2, 1 + this.#random.below(this.#names.length)])
    const stopsAll = this.#random.below(3) > 0
    for (const name of this.#names) if (stopsAll || this.#random.below(3) === 0) this.#kill(name)
    for (const name of this.#shuffled().slice(0, count)) {
      this.#note(`${name} loses its volume`)
      this.#ledger.inject(() => this.#cluster.wipeDisk(name))
      this.#wanted.delete(name)
      this.#empty.add(name)
    }
  }

  /** Half of the time, those that know least start first, and have time to elect a leader. */
  async #startInAnyOrder(behind: readonly string[]): Promise<void> {
    const isWorst = this.#random.below(2) === 0
    const rank = (name: string) => (this.#empty.has(name) ? 0 : behind.includes(name) ? 1 : 2)
    const order = this.#shuffled().sort((left, right) => (isWorst ? rank(left) - rank(right) : 0))
    for (const name of order) {
      const network = this.#random.below(4)
      if (isWorst || network < 2) this.#cluster.heal()
      if (!isWorst && network === 0) this.#cluster.partition(...this.#shuffled().slice(0, 2))
      this.#wanted.add(name)
      await this.#run(isWorst ? 4000 : this.#pick([1, 30, 1000, 3000, 7000]))
      // It may be in the middle of its introductions.
      if (this.#random.below(5) === 0) this.#cluster.kill(name)
    }
    this.#note('the faults stop')
    this.#cluster.heal()
  }

  /** Waits until the named members are the only voters that run, and have every write. */
  async #recover(names: readonly string[]): Promise<void> {
    for (const name of names) this.#wanted.add(name)
    const isVoter = async (name: string) => {
      const store = this.#storeOf(name)
      const members = await store?.members({ linearizable: true }).catch(() => undefined)
      return members?.length === this.#names.length && !members.some((each) => each.isLearner)
    }
    for (let waitedMs = 0; ; waitedMs += 1000) {
      if (waitedMs > 90_000) throw new Violation('the cluster did not recover without an operator')
      await this.#run(1000)
      if ((await this.#cluster.complete(Promise.all(names.map(isVoter)))).every(Boolean)) break
    }
    for (const name of names) this.#empty.delete(name)
  }

  /** Members that all serve linearizable reads have the same data. */
  async #requireAgreement(): Promise<void> {
    await this.#cluster.advance(10_000)
    const reads = this.#names.map((name) => this.#keysOf(name))
    const views = (await this.#cluster.complete(Promise.all(reads))).filter((keys) => keys)
    if (new Set(views.map(String)).size > 1) throw new Violation('members serve different data')
  }

  /** Opens each data directory as a cluster of its own, as an operator would. */
  async #audit(): Promise<void> {
    const readable: string[] = []
    for (const name of this.#names) this.#kill(name)
    for (const name of this.#names) {
      const machine = this.#cluster.launch(name, ['--force-new-cluster', '--auto-replace=false'])
      await this.#cluster.until(() => machine.member !== undefined || machine.process === undefined)
      const keys = await this.#cluster.complete(this.#keysOf(name, true))
      this.#note(`${name} holds ${keys?.length} writes`)
      readable.push(...(keys ?? []))
      this.#cluster.kill(name)
    }
    this.#ledger.requireRecoverable(readable)
  }

  /** Advances time, with a supervisor, a writer and a reader. */
  async #run(durationMs: number): Promise<void> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= stepMs) {
      for (const name of this.#wanted) this.#supervise(name)
      this.#write(this.#pick(this.#names))
      void this.#read(this.#pick(this.#names))
      await this.#cluster.advance(Math.min(stepMs, leftMs))
      if (this.#violation !== undefined) throw this.#violation
    }
  }

  #supervise(name: string): void {
    const { process, failure } = this.#cluster.machine(name)
    if (process !== undefined) return
    if (failure !== undefined) {
      if (!isExplained(failure)) throw new Violation(`${name} failed: ${failure.stack}`)
      if (this.#random.below(4) > 0) return
      this.#note(`${name} had exited: ${failure.message}`)
    }
    this.#note(`${name} starts`)
    this.#cluster.launch(name)
  }

  #write(name: string): void {
    const key = this.#ledger.nextKey()
    this.#storeOf(name)
      ?.put({ key: Buffer.from(key), value: Buffer.of() })
      .then(
        () => this.#ledger.acknowledged.push(key),
        () => {},
      )
  }

  async #read(name: string): Promise<void> {
    if (this.#writesBeforeSplit !== undefined && this.#empty.has(name)) return
    const owed = this.#ledger.acknowledged.slice(0, this.#writesBeforeSplit)
    const keys = await this.#keysOf(name)
    const missing = keys && owed.find((key) => !keys.includes(key))
    if (missing === undefined) return
    const intact = this.#writesBeforeSplit === undefined ? ', although most volumes are intact' : ''
    this.#violation ??= new Violation(`a read on ${name} lacks acknowledged ${missing}${intact}`)
  }

  async #keysOf(name: string, serializable = false): Promise<string[] | undefined> {
    const response = await this.#storeOf(name)
      ?.range({ ...allWrites, serializable })
      .catch(() => undefined)
    return response?.kvs.map(({ key }) => key.toString())
  }

  #storeOf(name: string): Bound<ReplicatedStore> | undefined {
    return this.#cluster.machine(name).member?.store
  }

  #kill(name: string): void {
    this.#wanted.delete(name)
    this.#ledger.inject(() => this.#cluster.kill(name, this.#pick(['process', 'power'])))
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)] as T
  }

  #shuffled(): string[] {
    const keyed = this.#names.map((name) => ({ name, key: this.#random.below(1 << 30) }))
    return keyed.sort((left, right) => left.key - right.key).map(({ name }) => name)
  }
}

function isExplained(error: Error): boolean {
  return (
    hasCode(error, 'data-lost', 'bootstrap-mismatch', 'member-removed') ||
    /^cannot join a cluster|timed out asking member/.test(messageOf(error))
  )
}
