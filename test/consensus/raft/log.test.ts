import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { Entry } from '../../../src/consensus/raft/index.js'
import { EntryRing, RaftLog } from '../../../src/consensus/raft/log.js'

function entry(index: number): Entry {
  return { index, term: 1, kind: 'normal', data: Buffer.alloc(0) }
}

describe('EntryRing', () => {
  it('matches an array under any sequence of operations', async () => {
    const step = fc.tuple(
      fc.constantFrom('push', 'dropBefore', 'dropFrom', 'reset'),
      fc.nat({ max: 300 }),
    )
    await fc.assert(
      fc.property(fc.array(step), (steps) => {
        const ring = new EntryRing(1)
        let model: Entry[] = []
        let next = 1
        for (const [kind, count] of steps) {
          const first = next - model.length
          if (kind === 'push') {
            for (let pushed = 0; pushed < count; pushed++, next++) {
              const added = entry(next)
              ring.push(added)
              model.push(added)
            }
          } else if (kind === 'dropBefore') {
            const index = Math.min(first + count, next)
            ring.dropBefore(index)
            model = model.filter((held) => held.index >= index)
          } else if (kind === 'dropFrom') {
            const index = Math.min(first + count, next)
            ring.dropFrom(index)
            model = model.filter((held) => held.index < index)
            next = index
          } else if (count < 10) {
            next += count
            ring.reset(next)
            model = []
          }
          expect(ring.length).toBe(model.length)
          expect(ring.lastIndex).toBe(next - 1)
          for (const held of model) expect(ring.at(held.index)).toBe(held)
        }
      }),
      { numRuns: 50 },
    )
  })

  it('rejects gaps and out-of-range indexes', () => {
    const ring = new EntryRing(5)
    expect(() => ring.push(entry(6))).toThrow(MetastoreError)
    ring.push(entry(5))
    expect(() => ring.at(4)).toThrow('the requested entry is in the log')
    expect(() => ring.at(6)).toThrow('the requested entry is in the log')
    expect(() => ring.dropBefore(7)).toThrow('the dropped range is within the log')
    expect(() => ring.dropFrom(4)).toThrow('the dropped range is within the log')
  })
})

describe('RaftLog with a pool', () => {
  const dataOf = (index: number) => Buffer.alloc(32_768, index)
  const isIntact = ({ index, data }: Entry) => dataOf(index).equals(data)
  const newLog = () => new RaftLog({ previous: { index: 0, term: 0 }, entries: [] }, 0, 0, 2 ** 20)

  /** Applies and returns 50 entries, of which the log keeps the last 10. */
  function advance(log: RaftLog): Entry[] {
    return Array.from({ length: 50 }).flatMap(() => {
      const index = log.lastIndex + 1
      log.append({ ...entry(index), data: dataOf(index) })
      log.takeUnstable()
      log.stableTo(index, 1)
      log.commitTo(index)
      const applied = log.takeEntriesToApply(1)
      log.appliedTo(index)
      log.compact(index - 10)
      return applied
    })
  }

  it('keeps copies of applied entries, and leaves the originals unchanged', () => {
    const log = newLog()
    const applied = advance(log)
    const kept = log.slice(41, 50, Number.POSITIVE_INFINITY)
    expect([...applied, ...kept].every(isIntact)).toBe(true)
    expect(new Set(kept.map(({ data }) => data.buffer)).size).toBe(2)
  })

  it('never overwrites an applied entry that it has handed out', () => {
    const log = newLog()
    advance(log)
    const sent = log.slice(50, 50, 1)
    advance(log)
    expect(sent.map(isIntact)).toEqual([true])
  })
})
