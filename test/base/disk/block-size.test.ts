import { tmpdir } from 'node:os'
import { expect, test, vi } from 'vitest'
import { BlockSizes } from '../../../src/base/disk/block-size.js'

const virtiofs = { type: 0x65735546, bsize: 1024 * 1024 }

test.each([
  ['the runtime reports frsize', 'linux', { ...virtiofs, frsize: 512 }, 512],
  ['ext4', 'linux', { type: 0xef53, bsize: 4096 }, 4096],
  ['macOS, where bsize is the unit', 'darwin', { type: 26, bsize: 16_384 }, 16_384],
] as const)('runs no program: %s', async (_name, platform, stats, expected) => {
  const query = vi.fn()
  expect(await new BlockSizes(platform, query).of(tmpdir(), stats)).toBe(expected)
  expect(query).not.toHaveBeenCalled()
})

test.each([
  ['an answer', async () => '4096\n', 4096],
  ['an unknown format', async () => '?\n', virtiofs.bsize],
  ['no stat program', () => Promise.reject(new Error('ENOENT')), virtiofs.bsize],
])('asks once per device: %s', async (_name, answer, expected) => {
  const query = vi.fn(answer)
  const sizes = new BlockSizes('linux', query)
  const measure = () => sizes.of(tmpdir(), virtiofs)
  expect([...(await Promise.all([measure(), measure()])), await measure()]).toEqual(
    Array(3).fill(expected),
  )
  expect(query).toHaveBeenCalledOnce()
})
