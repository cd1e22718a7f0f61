import { statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, test, vi } from 'vitest'
import { BlockSizes } from '../../src/base/disk/block-size.js'
import { systemFileSystem } from '../../src/base/disk/file-system.js'
import { memoryBytes } from '../../src/system/memory-limit.js'

test('fails instead of looping when the parent cannot contain directories', async () => {
  await expect(systemFileSystem.makeDirectory('/proc/metastore/data')).rejects.toThrow('mkdir')
})

test('a failed synced write rejects, and the file still closes', async () => {
  const file = await systemFileSystem.open('/dev/full', 'read-write')
  await expect(file.writeSynced(Buffer.from('a'), 0)).rejects.toMatchObject({ code: 'ENOSPC' })
  await expect(file.writeSynced(Buffer.from('b'), 0)).rejects.toMatchObject({ code: 'ENOSPC' })
  await file.close()
})

test("reads the block size from the system's stat", async () => {
  const virtiofs = { type: 0x65735546, bsize: 1024 * 1024 }
  expect(await new BlockSizes('linux').of(tmpdir(), virtiofs)).toBe(statfsSync(tmpdir()).bsize)
})

test("Node's idea of the memory limit is not used on Linux", () => {
  using _reservation = vi.spyOn(process, 'constrainedMemory').mockReturnValue(1024)
  expect(memoryBytes()).toBeGreaterThan(1024)
})
