import { expect, test } from 'vitest'
import { ReusableBatch } from '../../../../src/store/engine/level/batch-writer.js'

test('a batch is kept while its memory is in use, but not once the writes are much smaller', () => {
  const batch = new ReusableBatch({ batch: () => ({ _put() {}, _clear() {} }) } as never)
  const kept = [1024, 1, 4096, 1024, 1].map((kibibytes) => {
    batch.clear()
    batch.put('k', Buffer.alloc(kibibytes * 1024))
    return batch.isWorthKeeping
  })
  expect(kept).toEqual([true, true, true, true, false])
})
