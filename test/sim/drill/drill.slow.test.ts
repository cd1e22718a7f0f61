import { expect, test, vi } from 'vitest'
import { OwnDirectory } from '../../../src/member/identity/own-directory.js'
import { ReplicatedStore } from '../../../src/store/replicated-store.js'
import { Readiness } from '../../../src/topics/controller/health/readiness.js'
import { runDrillSeed } from './drill.js'
import { procedures } from './procedures.js'
import { Site } from './site.js'
import { Workload } from './workload.js'

async function drill(seeds: number): Promise<void> {
  for (let seed = 1; seed <= seeds; seed++) await runDrillSeed(seed)
}

test('chained maintenance procedures lose nothing', async () => {
  const left = new Set(Object.keys(procedures))
  for (let seed = 1; seed <= 4 || left.size > 0; seed++) {
    const { done, keys, records } = await runDrillSeed(seed)
    expect(Math.min(keys, records)).toBeGreaterThan(0)
    for (const name of done) left.delete(name)
  }
})

test('a replacement that has not published its name is not ready', async () => {
  const site = new Site(1, () => {})
  for (const name of site.names) await site.ready(name)
  await new Workload(site).start()
  site.risk = () => {}
  using _held = vi
    .spyOn(ReplicatedStore.prototype, 'publish')
    .mockReturnValue(new Promise(() => {}))
  await expect(procedures['replace a member'].run(site, undefined)).rejects.toThrow(
    /becomes ready.*partitions left to copy/s,
  )
})

test('the drill finds a replacement that is ready without its replicas', async () => {
  using _bug = vi.spyOn(Readiness.prototype, 'obstacle').mockResolvedValue(undefined)
  await expect(drill(20)).rejects.toThrow(/record .* is lost|stuck waiting until .*record/)
})

test('the drill finds a member that ignores the bootstrap in its log', async () => {
  const { get } = Object.getOwnPropertyDescriptor(OwnDirectory.prototype, 'standing')
  using _bug = vi.spyOn(OwnDirectory.prototype, 'standing', 'get').mockImplementation(function () {
    return { ...get.call(this), bootstrapId: 0n, upgraded: true }
  })
  await expect(drill(40)).rejects.toThrow(
    /joined the empty cluster|failed beside the empty cluster/,
  )
})
