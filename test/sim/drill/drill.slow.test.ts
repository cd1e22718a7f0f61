import { expect, test, vi } from 'vitest'
import { Readiness } from '../../../src/topics/controller/health/readiness.js'
import { runDrillSeed } from './drill.js'

test('chained maintenance procedures lose nothing', async () => {
  const procedures = new Set<string>()
  for (let seed = 1; seed <= 4; seed++) {
    const { done, keys, records } = await runDrillSeed(seed)
    expect(Math.min(keys, records)).toBeGreaterThan(0)
    for (const name of done) procedures.add(name)
  }
  expect(procedures.size).toBe(4)
})

test('the drill finds a replacement that is ready without its replicas', async () => {
  using _bug = vi.spyOn(Readiness.prototype, 'obstacle').mockResolvedValue(undefined)
  const drill = async () => {
    for (let seed = 1; seed <= 10; seed++) await runDrillSeed(seed)
  }
  await expect(drill()).rejects.toThrow(/record .* is lost|until the records can be read/)
})
