import { expect, test } from 'vitest'
import { closeQuietly, readingFile } from '../../../src/base/disk/file-system.js'
import { withCleanup } from '../../../src/base/errors/cleanup.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'

const first = new MetastoreError('no-space')
const failLater = () => Promise.reject(new MetastoreError('disk-failed'))

test('every cleanup runs, in reverse order, and the failure of the work is thrown', async () => {
  const notes: string[] = []
  const outcome = withCleanup(async (cleanup) => {
    for (const name of ['a', 'b']) {
      cleanup.defer(() => void notes.push(name))
      cleanup.defer(failLater)
    }
    throw first
  })
  await expect(outcome).rejects.toBe(first)
  expect(notes).toEqual(['b', 'a'])
})

test('if the work succeeds, the first failure of a cleanup is thrown', async () => {
  const outcome = withCleanup(async (cleanup) => {
    cleanup.defer(failLater)
    cleanup.defer(() => Promise.reject(first))
  })
  await expect(outcome).rejects.toBe(first)
})

test('a failure to close a file hides neither the result nor the failure of a read', async () => {
  const file = { close: failLater, [Symbol.asyncDispose]: closeQuietly }
  const files = { open: async () => file } as never
  expect(await readingFile(files, 'path', async () => 'contents')).toBe('contents')
  await expect(readingFile(files, 'path', () => Promise.reject(first))).rejects.toBe(first)
})
