import { expect, test } from 'vitest'
import { MemoryFiles } from '../driver/memory-files.js'
import { entries, openLog, plain, write } from './wal-fixture.js'

const appended = write({ entries: entries(2, 3) })
const committed = write({ hardState: { term: 1, vote: 7n, commit: 1 }, mustSync: false })

test.each([
  ['before', [appended, committed]],
  ['after', [committed, appended]],
])('entries batched %s a commit update are written when acknowledged', async (_, batch) => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  // The batch forms while this write is in flight.
  const first = write({ entries: entries(1, 1), hardState: { term: 1, vote: 7n, commit: 0 } })
  await Promise.all([first, ...batch].map((each) => log.append(each)))

  const { recovered } = await openLog(files)
  expect(plain(recovered.entries)).toEqual(plain(entries(1, 3)))
})
