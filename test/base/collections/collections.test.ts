import { describe, expect, it } from 'vitest'
import { type Linked, LinkedSet } from '../../../src/base/collections/collections.js'

class Item implements Linked {
  linkedBefore: Linked | undefined = undefined
  linkedAfter: Linked | undefined = undefined

  constructor(readonly name: string) {}
}

function filled(...names: string[]): { set: LinkedSet<Item>; items: Item[] } {
  const set = new LinkedSet<Item>()
  const items = names.map((name) => new Item(name))
  for (const item of items) set.add(item)
  return { set, items }
}

function namesOf(set: LinkedSet<Item>): string[] {
  return [...set].map((item) => item.name)
}

describe('LinkedSet', () => {
  it('keeps insertion order', () => {
    const { set } = filled('a', 'b', 'c')
    expect(namesOf(set)).toEqual(['a', 'b', 'c'])
    expect(set.size).toBe(3)
  })

  it.each([
    ['the first item', 0, ['b', 'c']],
    ['a middle item', 1, ['a', 'c']],
    ['the last item', 2, ['a', 'b']],
  ])('deletes %s', (_which, at, left) => {
    const { set, items } = filled('a', 'b', 'c')
    const item = items[at] as Item
    expect(set.delete(item)).toBe(true)
    expect(namesOf(set)).toEqual(left)
    expect(set.size).toBe(2)
    expect(set.has(item)).toBe(false)
    expect(set.delete(item)).toBe(false)
    expect(set.size).toBe(2)
  })

  it('accepts a previously deleted item', () => {
    const { set, items } = filled('a', 'b')
    set.delete(items[0] as Item)
    set.add(items[0] as Item)
    expect(namesOf(set)).toEqual(['b', 'a'])
  })

  it('rejects a duplicate item', () => {
    const { set, items } = filled('a')
    expect(() => set.add(items[0] as Item)).toThrow('item is already in a set')
  })

  it('is empty after all items are deleted', () => {
    const { set, items } = filled('a', 'b')
    for (const item of items) set.delete(item)
    expect(namesOf(set)).toEqual([])
    expect(set.size).toBe(0)
  })

  it('clears the links of a deleted item', () => {
    const { set, items } = filled('a', 'b', 'c')
    set.delete(items[1] as Item)
    expect(items[1]).toMatchObject({ linkedBefore: undefined, linkedAfter: undefined })
  })

  it('can be modified during iteration', () => {
    const { set, items } = filled('a', 'b', 'c')
    const seen: string[] = []
    for (const item of set) {
      seen.push(item.name)
      for (const each of items) set.delete(each)
      set.add(new Item('d'))
    }
    expect(seen).toEqual(['a', 'b', 'c'])
  })
})
