import type { RecoveryRequest } from '../../../src/extras/recovery/recover/recover.js'
import { writtenRange } from './backup.js'
import { type Group, Ledger } from './ledger.js'
import { RecordOracle } from './records.js'
import { type Evidence, rules } from './rules.js'
import type { CommandResult, Site } from './site.js'

const requestMs = 500
/** How long a running member may take to notice a change. */
const graceMs = 40_000

/** Acts as the clients, keeps the ledger, and applies the rules. */
export class Oracle {
  readonly ledger: Ledger
  readonly records: RecordOracle
  /** The first instance of each kind of violation. The run continues, so that none hides another. */
  readonly violations = new Map<string, string>()
  groups: Group[] = []
  readonly #site: Site
  #written = 0

  constructor(site: Site) {
    this.#site = site
    this.ledger = new Ledger(site)
    this.records = new RecordOracle(site, this.ledger, (...violation) => this.report(...violation))
    site.onMoved = (name, id) => this.records.removed(name, id)
  }

  get serving(): string[] {
    return this.groups.flatMap(({ names }) => names)
  }

  report(rule: number, kind: string, detail: string): void {
    const title = `rule ${rule}, ${kind}`
    if (this.violations.has(title)) return
    this.violations.set(title, detail)
    this.#site.note(`  VIOLATION of ${title}: ${detail}`)
  }

  /** Gives a member an empty disk. */
  wipe(name: string): void {
    this.#site.machine(name).wipeDisk()
    this.ledger.forget(name)
    this.records.forget(name)
  }

  /** The records of the intact partitions that have at least this many replicas. */
  async replicatedRecords(replicas: number): Promise<string[]> {
    return this.#site.has('topics') ? this.records.replicated(this.groups, replicas) : []
  }

  /** Reports a violation of rule 11 unless the partitions soon serve these records. */
  async requireRecords(records: readonly string[], kind: string): Promise<void> {
    let missing = records
    for (let round = 0; missing.length > 0; round++) {
      if (round === 10) return this.report(11, kind, `${missing}`)
      await this.#site.wait(1000)
      await this.observe()
      const served = await this.records.reread(this.groups)
      missing = missing.filter((record) => !served.includes(record))
    }
  }

  async checkRun(name: string, request: RecoveryRequest, result: CommandResult): Promise<void> {
    for (const rule of rules)
      await rule.afterRun?.(this.#evidence(rule.number), { name, request, ...result })
  }

  /** Writes and reads through every member. */
  async observe(): Promise<void> {
    const site = this.#site
    for (const endMs = site.nowMs + graceMs; ; await site.wait(2500)) {
      let isSuspect = false
      this.groups = await this.#probe()
      for (const rule of rules) {
        const evidence = this.#evidence(rule.number)
        await rule.afterStep?.(evidence, (kind, detail) => {
          if (site.nowMs > endMs) evidence.report(kind, detail)
          isSuspect ||= !this.violations.has(`rule ${rule.number}, ${kind}`)
        })
      }
      for (const { names, keys, era } of this.groups) {
        for (const name of names) {
          const id = site.store(name)?.getRaftStatus().nodeId
          this.ledger.lastServed.set(name, keys)
          const voters = await site.voters(name)
          this.ledger.disks.set(name, { keys, era, id, voters })
          if (voters.includes(id)) this.ledger.newcomers.delete(name)
        }
      }
      if (!isSuspect) break
    }
    if (site.has('topics')) await this.records.observe(this.groups)
  }

  #evidence(rule: number): Evidence {
    const { ledger, groups } = this
    return { site: this.#site, ledger, groups, report: this.report.bind(this, rule) }
  }

  async #probe(): Promise<Group[]> {
    const site = this.#site
    const { writes, disks, eras, size } = this.ledger
    if (site.names.some((name) => disks.get(name).prepared && site.machine(name).process))
      this.ledger.recoveringMs = site.nowMs
    const led = site.names.filter((name) => site.hasLeader(name))
    const puts = await this.#onEach(led, async (name) => {
      const key = `k${this.#written++}`
      const { header } = await site.store(name).put({ key: Buffer.from(key) })
      return { key, revision: header.revision }
    })
    const views = await this.#onEach(puts.keys(), async (name) => {
      const { kvs } = await site.store(name).range(writtenRange)
      return kvs.map(({ key }) => String(key))
    })
    const groups: Group[] = []
    for (const [name, keys] of views) {
      if (groups.some(({ names }) => names.includes(name))) continue
      const shares = (one: string, other: string) => views.get(one).includes(puts.get(other).key)
      const names = [...views.keys()]
        .filter((each) => shares(name, each) || shares(each, name))
        .sort()
      const acknowledged = (each: string) => `${views.get(each).filter((key) => writes.has(key))}`
      // An old disk can vote twice in a term, and Raft cannot tell the two leaders' entries apart.
      const isRetracted = (key: string) =>
        this.ledger.retracted.has(key) && names.some((each) => !views.get(each).includes(key))
      const isExcused = names.some((each) => views.get(each).some(isRetracted))
      if (new Set(names.map(acknowledged)).size > 1 && !isExcused)
        this.report(1, 'members of one cluster serve different data', `${names}`)
      const leader = names.find((each) => site.store(each)?.getRaftStatus().state === 'leader')
      const hasJoined = (each: string) =>
        disks.get(each).prepared && disks.get(each).id !== site.store(each)?.getRaftStatus().nodeId
      const held = names.flatMap((each) => (hasJoined(each) ? [] : disks.get(each).era))
      const sources = eras.filter((each) => keys.some((key) => writes.get(key)?.era === each))
      const isContinued = (each: Group['era']) =>
        each.ancestors ? each === sources.at(-1) : each === disks.get(leader ?? name).era
      const era = eras.findLast((each) => held.includes(each) && isContinued(each)) ?? {
        beganMs: site.nowMs,
        isErased: site.backup.access === 'read-only',
      }
      if (!eras.includes(era)) eras.push(era)
      const isNew = era.ancestors === undefined
      era.ancestors ??= sources
      const written = names.map((each) => puts.get(each))
      // A member that is added during a recovery takes the place of one that is still missing.
      const recovered = Math.max(
        this.ledger.sizeOf({ keys, era }),
        (await site.voters(name)).length,
      )
      for (const { key, revision } of written)
        writes.set(key, {
          revision,
          era,
          atMs: site.nowMs,
          size: era.recovery ? Math.min(size, recovered) : size,
        })
      groups.push({ names, keys, era, isNew, written: written.map(({ key }) => key) })
      const list = written.map(({ key, revision }) => `${key}@${revision}`)
      site.note(`    ${names} serve ${keys.length} keys in era ${eras.indexOf(era)}: ${list}`)
    }
    for (const name of site.names) {
      const { process, failure } = site.machine(name)
      if (views.has(name) || !(process || failure)) continue
      disks.get(name).unserved = await site.storedKeys(name)
      const advice = site.adviceOf(name).replaceAll('\n', ' ')
      const { state, nodeId } = site.store(name)?.getRaftStatus() ?? {}
      const voters = await site.voters(name)
      const role =
        state && `is a ${voters.includes(nodeId) ? state : 'learner'}, ${voters.length} vote`
      site.note(`    ${name} ${role ?? (process ? 'waits' : 'exited')}: ${advice}`)
    }
    return groups
  }

  async #onEach<T>(names: Iterable<string>, request: (name: string) => Promise<T>) {
    const results = new Map<string, T>()
    const requests = [...names].map(async (name) => results.set(name, await request(name)))
    await this.#site.attempt(Promise.allSettled(requests), requestMs)
    return new Map(results)
  }
}
