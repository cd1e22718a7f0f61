import { hasCode, MetastoreError } from '../../../src/base/errors/errors.js'
import type { Store } from '../../../src/store/index.js'
import type { RevisionInfo } from '../../../src/wire/index.js'
import { describeRollback } from '../check/describe.js'
import type { RevisionInfoChecker } from '../check/revision-info-checker.js'
import { taggedValue } from '../check/tags.js'
import { assert, Violation } from '../check/violation.js'
import { startDateMs } from '../world/environment.js'
import type { ClientWorld } from './client-world.js'
import type { Serving, SimulatedMember } from './member.js'

const maxIntervalMs = 700
const range = { key: Buffer.from('k'), rangeEnd: Buffer.from('z') }

/** Reads revision info from every member for the checker, and rolls back all client keys. */
export class Historian {
  readonly #world: ClientWorld
  readonly #checker: RevisionInfoChecker
  #rollbacks = 0

  constructor(world: ClientWorld, checker: RevisionInfoChecker) {
    this.#world = world
    this.#checker = checker
  }

  /** Reads during the faults, because compaction removes most info before the run is over. */
  async live(): Promise<void> {
    const world = this.#world
    while (!world.over) {
      const member = world.anyMember()
      const { serving } = member
      if (serving !== undefined) {
        if (world.random.below(3) === 0) await this.#rollBack(member, serving)
        else await this.#sample(member, serving)
      }
      await world.wait(1 + world.random.below(maxIntervalMs))
    }
  }

  /** Writes through each member of the healed cluster, then reads all the info of each. */
  async audit(): Promise<void> {
    const { members, clock, appliedLog } = this.#world
    const stores = members.map(({ name, serving }) => {
      if (serving === undefined) throw new Violation(`${name} exited after healing`)
      return { name, store: serving.store }
    })
    for (const { name, store } of stores) {
      const [key, reason, calledMs] = [Buffer.from('last'), `audit-${name}`, clock.nowMs()]
      await store.put({ key, value: taggedValue(reason, 0) }, { reason })
      const [info] = (await store.history.info({ keys: [key] })).infos
      assert(info?.reason === reason, `${name} recorded the reason "${info?.reason}"`)
      this.#checker.checkCurrent(info, calledMs)
    }
    const { revision, compacted } = appliedLog.state
    for (const { name, store } of stores) {
      const infos = await this.#read(store, Number.POSITIVE_INFINITY)
      for (const info of infos) this.#checker.returned(name, info)
      const listed = new Set(infos.map((info) => info.revision))
      for (let at = Math.max(compacted, 1) + 1; at <= revision; at++) {
        assert(listed.has(at), `${name} has no info for revision ${at}`)
      }
    }
    this.#checker.checkOrder()
    if (this.#world.scenario.wrongClock?.correctedAtMs === undefined) return
    for (const { name, store } of stores) await this.#resolveTimes(name, store)
  }

  /** Any time of the run may be rejected, except the present. */
  async #resolveTimes(name: string, store: Store): Promise<void> {
    const nowMs = Math.ceil(this.#world.clock.nowMs())
    for (let atMs = nowMs; atMs > 0; atMs -= 1000) {
      try {
        const { revision } = await store.history.resolve({ timeMs: startDateMs + atMs })
        this.#checker.checkResolved(name, atMs, revision)
      } catch (error) {
        const isRejected = hasCode(error, 'time-not-recorded') || hasCode(error, 'compacted')
        if (!isRejected || atMs === nowMs) throw error
      }
    }
  }

  async #sample(member: SimulatedMember, serving: Serving): Promise<void> {
    const read = (store: Store) => this.#read(store, 1)
    const { outcome = [], error } = await this.#world.call(member, serving, read)
    const isExpected = error === undefined || error instanceof MetastoreError
    assert(isExpected, `reading the history of ${member.name} failed with ${String(error)}`)
    for (const info of outcome) this.#checker.returned(member.name, info)
  }

  /** Returns the info of the newest changes, and that of each key, which survives compaction. */
  async #read(store: Store, maxPages: number): Promise<RevisionInfo[]> {
    const infos: RevisionInfo[] = []
    for (let page = 0, before = 0; page === 0 || (page < maxPages && before > 0); page++) {
      const listed = await store.history.list({ ...range, before, keysOnly: true })
      infos.push(...listed.infos)
      before = listed.nextBefore
    }
    const keys = [...this.#world.appliedLog.state.values.keys()].map((key) => Buffer.from(key))
    if (keys.length > 0) infos.push(...(await store.history.info({ keys })).infos)
    return infos.filter(({ revision }) => revision > 0)
  }

  async #rollBack(member: SimulatedMember, serving: Serving): Promise<void> {
    const world = this.#world
    const { history, random } = world
    const tag = `rollback.${this.#rollbacks++}`
    const targetRevision = Math.max(1, history.seenRevision - random.below(15))
    const what = `rollback to ${targetRevision} as ${tag} at member ${member.id}`
    const operation = history.called({ kind: 'write', what, member: member.id, tag })
    const { outcome, error } = await world.call(member, serving, (store) =>
      store.history.rollback({ ...range, targetRevision }, { reason: tag }),
    )
    const revision = outcome?.header?.revision ?? 0
    const answer = outcome && describeRollback(revision, outcome)
    world.note(`${what}: ${answer ?? error}`)
    if (answer !== undefined) history.answered(operation, answer, revision)
    else if (error !== undefined) history.failed(operation, error)
    const isCompacted = targetRevision < world.appliedLog.state.compacted
    assert(isCompacted || !hasCode(error, 'compacted'), `${what}: the target is not compacted`)
  }
}
