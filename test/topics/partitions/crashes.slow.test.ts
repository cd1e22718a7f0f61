import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { PartitionGroups } from '../../../src/topics/partitions/index.js'
import { cases } from '../../support/effort.js'
import { seededRandom } from '../../support/seeded-random.js'
import { PartitionMembers, recordsOf, textsOf } from './partition-members.js'

const memberIds = [1n, 2n, 3n, 4n]
const replicas = [1n, 2n, 3n]
const groupIds = [101n, 102n, 103n]
/** Small enough to recycle segments constantly. */
const smallLog = { segmentBytes: 16 * 1024, maxSealedBytes: 32 * 1024 }

/** Simulates appends and replica changes under frequent crashes. */
class CrashRun {
  readonly #random
  readonly #members: PartitionMembers
  /** The acknowledged records of each group, by offset. */
  readonly #acknowledged = new Map(groupIds.map((id) => [id, new Map<number, string>()]))
  #appended = 0

  private constructor(seed: number, members: PartitionMembers) {
    this.#random = seededRandom(seed)
    this.#members = members
  }

  static async play(seed: number): Promise<void> {
    const members = await PartitionMembers.start(memberIds, smallLog, seed)
    const run = new CrashRun(seed, members)
    for (const id of groupIds) await members.create(id, replicas)
    for (let step = 0; step < 60; step++) await run.#step()
    await run.#check()
    await members.close()
    expect(members.fatal).toEqual([])
  }

  async #step(): Promise<void> {
    const members = this.#members
    const member = this.#any(memberIds)
    const runs = members.ids.includes(member)
    const what = this.#random.below(10)
    if (what === 0 && runs) members.crash(member, this.#random.below(2) === 0)
    else if (what <= 3 && !runs) await this.#restart(member)
    else if (what === 4 && runs) {
      const moving = members
        .at(member)
        .transferLeadership(this.#any(groupIds), this.#any(memberIds))
      moving.catch(() => {})
    } else if (what === 6 && runs) await this.#exchangeReplica(member)
    else if (what === 7) this.#removeOld()
    else for (let count = 0; count < 5; count++) this.#append()
    await members.clock.advance(this.#random.below(what === 5 ? 3_000 : 100))
  }

  async #restart(member: bigint): Promise<void> {
    const groups = await this.#members.open(member)
    for (const id of groups.list()) {
      await this.#members.clock.complete(groups.start({ id, replicas }))
    }
  }

  /** Replaces a replica with `member`, leaving the old one running. */
  async #exchangeReplica(member: bigint): Promise<void> {
    const id = this.#any(groupIds)
    const leader = this.#leaderOf(id)
    const present = leader?.status(id)?.replicas ?? []
    if (leader === undefined || present.length !== 3 || present.includes(member)) return
    const left = this.#any(present)
    const after = present.map((replica) => (replica === left ? member : replica))
    const joining = this.#members.at(member).start({ id, replicas: after, joins: true })
    await this.#members.clock.complete(joining)
    leader.changeReplicas(id, after).catch(() => {})
  }

  #leaderOf(id: bigint): PartitionGroups | undefined {
    const running = this.#members.ids.map((member) => this.#members.at(member))
    return running.find((groups) => groups.status(id)?.role === 'leader')
  }

  /** Applies retention by size or by age. The latter often removes all records. */
  #removeOld(): void {
    const id = this.#any(groupIds)
    const limit = this.#random.below(20_000)
    const retention = this.#random.below(2) === 0 ? { maxBytes: limit } : { maxAgeMs: limit / 10 }
    this.#leaderOf(id)
      ?.removeOld(id, retention)
      .catch(() => {})
  }

  #append(): void {
    const id = this.#any(groupIds)
    const leader = this.#leaderOf(id)
    if (leader === undefined) return
    const length = 10 + this.#random.below(2_000)
    const texts = Array.from({ length: 1 + this.#random.below(3) }, () => {
      return `${++this.#appended}`.padEnd(length)
    })
    const acknowledge = ({ baseOffset }: { baseOffset: number }) => {
      for (const [at, text] of texts.entries()) {
        this.#acknowledged.get(id)?.set(baseOffset + at, text)
      }
    }
    leader.append(id, recordsOf(...texts)).then(acknowledge, () => {})
  }

  /**
   * Checks that acknowledged records are at their offsets, there are no duplicates, and all
   * replicas match.
   */
  async #check(): Promise<void> {
    const members = this.#members
    for (const member of memberIds) if (!members.ids.includes(member)) await this.#restart(member)
    for (const id of groupIds) {
      // Let pending removals finish before comparing replicas.
      await members.clock.advance(1_000)
      const leader = await this.#appendLast(id)
      const { endOffset = -1, firstOffset = 0, replicas: present = [] } = leader.status(id) ?? {}
      await members.clock.until(() =>
        present.every((member) => members.at(member).status(id)?.endOffset === endOffset),
      )
      for (const member of present) {
        expect(members.at(member).status(id)).toMatchObject({ firstOffset })
      }
      const [texts = [], ...others] = await Promise.all(present.map((at) => this.#read(at, id)))
      for (const other of others) expect(other).toEqual(texts)
      expect(new Set(texts).size).toBe(texts.length)
      for (const [offset, text] of this.#acknowledged.get(id) ?? []) {
        if (offset >= firstOffset) expect(texts[offset - firstOffset]).toBe(text)
      }
    }
  }

  /** Retries until a leader accepts the record, since a stale leader may remain. */
  async #appendLast(id: bigint): Promise<PartitionGroups> {
    for (;;) {
      await this.#members.clock.until(() => this.#leaderOf(id) !== undefined)
      const leader = this.#leaderOf(id) as PartitionGroups
      const last = leader.append(id, recordsOf(`last ${++this.#appended}`))
      const isIn = await this.#members.clock.complete(last.then(() => true).catch(() => false))
      if (isIn && leader.status(id)?.role === 'leader') return leader
      await this.#members.clock.advance(100)
    }
  }

  async #read(member: bigint, id: bigint): Promise<string[]> {
    const limits = { maxRecords: 1_000_000, maxBytes: 1e9 }
    const groups = this.#members.at(member)
    const reading = groups.read(id, groups.status(id)?.firstOffset ?? 0, limits)
    return textsOf((await this.#members.clock.complete(reading)).records)
  }

  #any<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)] as T
  }
}

test('acknowledged records keep their offsets across random crashes', async () => {
  const play = fc.property(fc.nat(), (seed) => CrashRun.play(seed))
  await fc.assert(play, { numRuns: cases(30) })
})
