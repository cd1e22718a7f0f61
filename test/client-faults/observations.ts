import { connectStore } from '../../src/client/index.js'
import type { Cluster } from './cluster.js'

export type Check =
  'watch' | 'write' | 'lock' | 'topic' | 'leak' | 'recovery' | 'error' | 'application' | 'mirror'

export interface Violation {
  readonly check: Check
  readonly message: string
}

export interface StoredRecord {
  readonly partition: number
  readonly value: string
}

interface Write {
  readonly key: string
  readonly revision: number
}

/** What one watch delivered. It is replaced only after `compacted`. */
export interface WatchLog {
  readonly owner: string
  readonly from: number
  readonly events: Write[]
  wasCompacted: boolean
}

/** Every key under this prefix is written once, so the final state shows all events and any repeated write. */
export const logPrefix = 'log/'

/** What the clients of one seed did and saw, and the checks that compare it with the servers' state. */
export class Observations {
  readonly violations: Violation[] = []
  readonly watches: WatchLog[] = []
  readonly acknowledgedKeys: string[] = []
  readonly acknowledgedRecords: string[] = []
  /** By consumer, the values in the order of delivery. */
  readonly consumed = new Map<string, string[]>()
  compactedRevision = 0
  wasRestored = false
  /** How many keys had been acknowledged when the last restore finished. */
  keysBeforeRestore = 0
  readonly #writes = new Map<string, Write>()
  readonly #holders = new Set<{ name: string; owner: string; lost: AbortSignal }>()

  report(check: Check, message: string): void {
    if (this.violations.some((known) => known.message === message)) return
    this.violations.push({ check, message })
  }

  /** Records that `owner` believes that it holds a lock, until `lost` aborts or the result is disposed. */
  hold(name: string, owner: string, lost: AbortSignal): Disposable {
    const holder = { name, owner, lost }
    this.#holders.add(holder)
    // After a pause of this process, the previous holder's overdue timer must get its turn.
    setTimeout(() => {
      const holders = [...this.#holders].filter((one) => one.name === name && !one.lost.aborted)
      const owners = holders.map((one) => one.owner).join(' and ')
      if (holders.length > 1) this.report('lock', `${owners} both hold ${name}`)
    }, 5)
    return { [Symbol.dispose]: () => this.#holders.delete(holder) }
  }

  /** Adds the writes that the cluster has now. Call it before a restore discards some. */
  async readWrites(cluster: Cluster): Promise<void> {
    const { kvs } = await cluster.direct(async () => {
      const store = connectStore(cluster.endpoints, cluster.login)
      const range = { key: Buffer.from(logPrefix), rangeEnd: Buffer.from('log0') }
      return store.range(range).finally(() => store.close())
    })
    for (const { key, version, modRevision } of kvs) {
      if (version > 1) this.report('write', `${key} was written ${version} times`)
      this.#writes.set(`${key}`, { key: `${key}`, revision: modRevision })
    }
  }

  checkWrites(): void {
    const missing = this.acknowledgedKeys.find((key) => !this.#writes.has(key))
    if (missing) this.report('write', `${missing} was acknowledged, but is not stored`)
  }

  /** Each watch must have delivered a prefix of the writes from its start. Recovery shows that it did not stop early. */
  checkWatches(): void {
    const writes = [...this.#writes.values()].sort(
      (left, right) => left.revision - right.revision || (left.key < right.key ? -1 : 1),
    )
    const text = (write?: Write) => (write ? `${write.key} at ${write.revision}` : 'nothing')
    for (const { owner, from, events, wasCompacted } of this.watches) {
      const expected = writes.filter(({ revision }) => revision >= from)
      const at = events.findIndex((event, index) => text(event) !== text(expected[index]))
      if (at >= 0) {
        this.report('watch', `${owner} got ${text(events[at])} instead of ${text(expected[at])}`)
      }
      const next = (events.at(-1)?.revision ?? from - 1) + 1
      if (wasCompacted && !this.wasRestored && next >= this.compactedRevision) {
        this.report('watch', `${owner} got "compacted" for revision ${next}, which is stored`)
      }
    }
  }

  /** `records` has the topic's records, in order within each partition. */
  checkRecords(records: readonly StoredRecord[]): void {
    const stored = records.map(({ value }) => value)
    for (const [owner, values] of this.consumed) {
      // The consumer may have stopped anywhere after the last marker that it got.
      const markers = values.filter((value) => value.startsWith('marker'))
      const skipped = records.find(
        ({ partition, value }, index) =>
          !values.includes(value) &&
          records
            .slice(index)
            .some((one) => one.partition === partition && markers.includes(one.value)),
      )
      if (skipped) this.report('topic', `${owner} skipped record ${skipped.value}`)
    }
    const repeated = (values: readonly string[]) =>
      values.find((value, index) => values.indexOf(value) !== index)
    if (repeated(stored)) this.report('write', `record ${repeated(stored)} is stored twice`)
    // A restore discards records, and rewinds the consumers.
    if (this.wasRestored) return
    const lost = this.acknowledgedRecords.find((value) => !stored.includes(value))
    if (lost) this.report('topic', `record ${lost} was acknowledged, but is not stored`)
    for (const [owner, values] of this.consumed) {
      if (repeated(values)) this.report('topic', `${owner} got record ${repeated(values)} twice`)
    }
  }
}
