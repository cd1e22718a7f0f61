import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type HeapItem, MinHeap } from '../../../src/base/collections/min-heap.js'

function item(rank: number): HeapItem {
  return { rank, place: -1 }
}

test('the head has the lowest rank after any add, raise, remove or rebuild', async () => {
  const step = fc.oneof(
    { weight: 4, arbitrary: fc.record({ add: fc.nat(100) }) },
    { weight: 2, arbitrary: fc.record({ remove: fc.nat() }) },
    { weight: 2, arbitrary: fc.record({ raise: fc.nat(), by: fc.nat(50) }) },
    { weight: 1, arbitrary: fc.record({ rebuild: fc.array(fc.nat(100)) }) },
  )
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 100, size: 'max' }), (steps) => {
      const queue = new MinHeap<HeapItem>()
      let items: HeapItem[] = []
      const pick = (index: number) => items[index % Math.max(1, items.length)]
      for (const step of steps) {
        if ('add' in step) {
          const added = item(0)
          items.push(added)
          queue.add(added, step.add)
        } else if ('remove' in step) {
          const removed = pick(step.remove)
          if (removed !== undefined) queue.remove(removed)
          if (removed !== undefined) queue.remove(removed)
          items = items.filter((each) => each !== removed)
        } else if ('raise' in step) {
          const raised = pick(step.raise)
          if (raised !== undefined) queue.raise(raised, raised.rank + step.by)
        } else {
          items = step.rebuild.map(item)
          queue.rebuild(items)
        }
        const lowest = Math.min(...items.map(({ rank }) => rank))
        expect([queue.size, queue.first()?.rank ?? Number.POSITIVE_INFINITY]).toEqual([
          items.length,
          lowest,
        ])
      }
    }),
  )
})

test('cleared items can be queued again', () => {
  const queue = new MinHeap<HeapItem>()
  const one = item(0)
  queue.add(one, 5)
  queue.clear()
  queue.remove(one)
  queue.add(one, 7)
  expect([queue.size, queue.first()]).toEqual([1, { rank: 7, place: 0 }])
})
