import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  afterAllKeys,
  type Group,
  IntervalIndex,
  IntervalTree,
  type KeyInterval,
} from '../../../src/store/watch/interval-index.js'
import { Event, EventType, KeyValue } from '../../../src/wire/index.js'
import { cases } from '../../support/effort.js'

class Member {
  constructor(readonly interval: KeyInterval) {}
}

function eventOn(key: string): Event {
  const fields = { createRevision: 2, modRevision: 2, version: 1, lease: 0n }
  const value = Buffer.alloc(0)
  return new Event(
    EventType.PUT,
    KeyValue.of({ key: Buffer.from(key, 'latin1'), value, ...fields }),
  )
}

function holds({ start, end }: KeyInterval, key: string): boolean {
  return end === undefined ? key === start : start <= key && key < end
}

/** Returns the keys for which each member was found. */
function keysOfMembers(
  index: IntervalIndex<Member>,
  members: readonly Member[],
  asked: readonly string[],
): readonly string[][] {
  const found = new Map<Member, string[]>()
  for (const matched of index.match(asked.map(eventOn))) {
    const keys = matched.events.map((event) => event.kv.byteKey)
    for (const member of matched.members) found.set(member, keys)
  }
  return members.map((member) => found.get(member) ?? [])
}

const key = fc.string({ unit: fc.constantFrom('a', 'b', 'c', '\0', '\xff'), maxLength: 3 })
const interval = fc
  .tuple(key, fc.option(fc.oneof(key, fc.constant(afterAllKeys)), { nil: undefined }))
  .filter(([start, end]) => end === undefined || start < end)
  .map(([start, end]) => ({ start, end }))

describe('an interval index', () => {
  test('finds exactly the members whose interval contains the key, after any additions and removals', async () => {
    const step = fc.oneof(
      { weight: 3, arbitrary: interval.map((add) => ({ add })) },
      { weight: 2, arbitrary: fc.nat().map((remove) => ({ remove })) },
      {
        weight: 1,
        arbitrary: fc.array(key, { minLength: 1, maxLength: 5 }).map((ask) => ({ ask })),
      },
    )
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 150, size: 'max' }), (steps) => {
        const index = new IntervalIndex<Member>()
        const members: Member[] = []
        for (const step of steps) {
          if ('add' in step) {
            const member = new Member(step.add)
            members.push(member)
            index.add(member)
          } else if ('remove' in step) {
            const [member] = members.splice(step.remove % Math.max(1, members.length), 1)
            if (member !== undefined) index.delete(member)
            if (member !== undefined) index.delete(member)
          } else {
            expect(keysOfMembers(index, members, step.ask)).toEqual(
              members.map(({ interval }) => step.ask.filter((asked) => holds(interval, asked))),
            )
          }
        }
        expect(index.size).toBe(members.length)
        expect(new Set(index.members())).toEqual(new Set(members))
      }),
      { numRuns: cases(200) },
    )
  })
})

/** A group that counts how often its start is compared. */
class CountedGroup implements Group<string> {
  static comparisons = 0
  readonly members = new Set(['member'])
  readonly events = []

  constructor(
    private readonly first: string,
    private readonly last: string,
  ) {}

  get start(): string {
    CountedGroup.comparisons++
    return this.first
  }

  get end(): string {
    return this.last
  }
}

describe('an interval tree', () => {
  function treeOf(size: number): IntervalTree<string> {
    const tree = new IntervalTree<string>()
    for (let count = 0; count < size; count++) {
      const name = `key/${count.toString().padStart(6, '0')}`
      tree.add(new CountedGroup(name, `${name}/`))
    }
    return tree
  }

  test('needs few comparisons to search thousands of intervals', () => {
    const tree = treeOf(10_000)
    CountedGroup.comparisons = 0
    const found: Group<string>[] = []
    tree.collect('key/005000', found)
    expect(found.length).toBe(1)
    expect(CountedGroup.comparisons).toBeLessThan(150)
  })

  test('needs few comparisons per added interval', () => {
    CountedGroup.comparisons = 0
    treeOf(10_000)
    expect(CountedGroup.comparisons / 10_000).toBeLessThan(30)
  })

  test('finds the remaining intervals while hundreds are added and removed', () => {
    const index = new IntervalIndex<Member>()
    const members: Member[] = []
    for (let step = 0; step < 1500; step++) {
      const start = `${(step * 7919) % 1009}`
      const isGrowing = step < 600 || step >= 1150
      if (isGrowing) members.push(new Member({ start, end: `${start}5` }))
      if (isGrowing) index.add(members.at(-1) as Member)
      else index.delete(members.splice(step % members.length, 1)[0] as Member)
      if (step % 50 !== 0) continue
      const asked = ['1', '42', '777', start].filter((each, at, all) => all.indexOf(each) === at)
      const found = index.match(asked.map(eventOn)).flatMap((each) => [...each.members])
      const expected = members.filter(({ interval }) => asked.some((each) => holds(interval, each)))
      expect(new Set(found)).toEqual(new Set(expected))
    }
  })
})
