import { expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { ArchiveMemory } from '../../../src/extras/backup/archive-memory.js'

const base = { timeline: 'a', writer: 'b', snapshot: 'metastore-2030-01-01T00-00-01.000Z.db' }

test('a listing that began before a base was stored need not show it', async () => {
  const memory = new ArchiveMemory({ configuration: {}, environment: { logger: silentLogger } })
  const onListed = memory.beginListing()
  await memory.noteBase(base)
  await onListed([])
  expect(memory.isMissing).toBe(false)
  await memory.beginListing()([])
  expect(memory.isMissing).toBe(true)
})
