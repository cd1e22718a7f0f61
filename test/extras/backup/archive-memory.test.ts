import { expect, test } from 'vitest'
import { encodeBase } from '../../../src/archive/format/index.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { ArchiveMemory } from '../../../src/extras/backup/archive-memory.js'

import { resolveConfiguration } from '../../../src/member/configuration/index.js'

const configuration = { ...resolveConfiguration(new Map()), dataDirectory: undefined }
const { signal } = new AbortController()
const base = { timeline: 'a', writer: 'b', snapshot: 'metastore-2030-01-01T00-00-01.000Z.db' }

test('a listing that began before a base was stored need not show it', async () => {
  const memory = new ArchiveMemory({ configuration, environment: { logger: silentLogger } })
  const onListed = memory.beginListing(0, signal)
  await memory.noteBase({ ...base, position: { index: 20 } })
  await onListed([])
  expect(memory.isMissing).toBe(false)
  await memory.beginListing(0, signal)([])
  expect(memory.isMissing).toBe(true)
})

test.for([
  { indexes: [30, 40], isMissing: false, archive: 'has continued under a slow clock' },
  { indexes: [5, 10], isMissing: true, archive: 'is an older copy' },
  { indexes: [30], isMissing: true, archive: 'has just begun' },
])('a base is gone, and the archive $archive', async ({ indexes, isMissing }) => {
  const others = indexes.map((index, at) => ({
    ...base,
    snapshot: `metastore-2020-01-01T00-00-0${at}.000Z.db`,
    clusterId: '1',
    position: { index, term: 1, revision: index, timeMs: 0 },
    sizeBytes: 0,
    sha256: '',
    hashes: [],
  }))
  const files = others.map((each) => encodeBase(each, Buffer.alloc(0)))
  const memory = new ArchiveMemory({
    configuration,
    environment: { logger: silentLogger },
    backupTarget: {
      locate: () => '',
      get: async (key) => files.find((file) => file.key === key).bytes,
    },
  })
  await memory.noteBase({ ...base, position: { index: 20 } })
  await memory.beginListing(50, signal)(others)
  expect(memory.isMissing).toBe(isMissing)
})

test('a denied manifest does not make the backup count as missing', async () => {
  const get = () => Promise.reject(new MetastoreError('backup-denied'))
  const memory = new ArchiveMemory({
    configuration,
    environment: { logger: silentLogger },
    backupTarget: { locate: () => '', get },
  })
  await memory.noteBase({ ...base, position: { index: 20 } })
  await memory.beginListing(50, signal)(['a', 'b'].map((snapshot) => ({ ...base, snapshot })))
  expect(memory.isMissing).toBe(false)
})

test('a comparison that a shutdown interrupts reports nothing, and forgets nothing', async () => {
  const memory = new ArchiveMemory({ configuration, environment: { logger: silentLogger } })
  await memory.noteBase({ ...base, position: { index: 20 } })
  await memory.beginListing(50, AbortSignal.abort())([])
  expect(memory.isMissing).toBe(false)
  await memory.beginListing(50, signal)([])
  expect(memory.isMissing).toBe(true)
})
