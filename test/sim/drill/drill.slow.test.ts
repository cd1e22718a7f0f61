import { expect, test, vi } from 'vitest'
import { RecoveryCheck } from '../../../src/extras/backup/recovery-check.js'
import { OwnDirectory } from '../../../src/member/admission/own-directory.js'
import { ReplicatedStore } from '../../../src/store/replicated-store.js'
import { Readiness } from '../../../src/topics/controller/health/readiness.js'
import { fullyArchived, recoveryProblems } from './archived.js'
import { runDrillSeed } from './drill.js'
import { hazards } from './hazards.js'
import { grow, shrink, updateOutdatedLists } from './membership.js'
import { type Plan, planOf } from './plan.js'
import { losses, procedures } from './procedures.js'
import type { Setup } from './settings.js'
import { Site } from './site.js'
import { Workload } from './workload.js'

const three = { source: 'chart', isEdited: false, machines: ['a', 'b', 'c'] } as const
const plain = { ...three, isMigrated: false, hasTopic: false, hazard: undefined }

async function drill(seeds: number, changes: Partial<Plan>): Promise<void> {
  for (let seed = 1; seed <= seeds; seed++) {
    await runDrillSeed(seed, { ...plain, ...changes })
  }
}

test.for([1, 123_456])(
  '600 seeds from %i cover every pair of procedures with every loss',
  (first) => {
    const plans = Array.from({ length: 600 }, (_, at) => planOf(first + at))
    const sequences = new Set(plans.map(({ steps }) => steps.join()))
    expect(sequences.size).toBe(Object.keys(procedures).length ** 2 * Object.keys(losses).length)
    const setups = plans.map(
      ({ source, isEdited, machines, steps }) => `${[source, isEdited, machines, steps[2]]}`,
    )
    expect(new Set(setups).size).toBe(2 * 2 * 2 * 3)
  },
)

const total = 'lose every volume'
const [revived, hidden, failing, small, leftover] = Object.keys(hazards)
const slow = { machines: ['a'], snapshotUploadMs: 4000 }
const samples: Partial<Plan>[] = [
  { steps: ['rolling restart', 'replace every volume', 'lose most volumes'], hasTopic: true },
  { steps: ['replace a member', 'replace a member at another address', 'lose one volume'] },
  {
    steps: ['force a new cluster', 'shrink', total],
    hazard: hidden,
    isMigrated: true,
    etcdVersion: '3.5.0',
  },
  { steps: ['replace every member', total], hazard: revived, machines: ['a'], source: 'init' },
  { steps: ['move a member', total], hazard: failing, machines: ['a'], isEdited: true },
  { steps: ['grow', total], hazard: small, machines: ['a'] },
  { steps: ['restore a file', total, 'restore', total, total], ...slow },
  { steps: [total, total], hazard: leftover },
  { steps: ['recover at other addresses', total], source: 'init' },
]

test('the samples have every procedure, loss and hazard', () => {
  expect(new Set(samples.flatMap(({ steps, hazard }) => steps.concat(hazard ?? [])))).toEqual(
    new Set(Object.keys({ ...procedures, ...losses, ...hazards })),
  )
})

test.for(samples)('the data survives %j', async (sample) => {
  const { keys, records } = await runDrillSeed(samples.indexOf(sample) + 1, { ...plain, ...sample })
  expect(keys).toBeGreaterThan(0)
  expect(records > 0).toBe(sample.hasTopic === true)
})

test.for([
  ['a recovery from a member that crashed before it stored its commit index', 148096163],
  ['the replacement of every volume directly after a recovery', 137722285],
  ['a total loss before the records of held partitions are archived', 200361510],
  ['a restore onto a small volume, of which the first WAL segment takes a share', 5000032],
])('the data survives %s', async ([, seed]) => {
  expect((await runDrillSeed(seed)).keys).toBeGreaterThan(0)
})

test('the drill finds a status that passes too early', async () => {
  using _bug = vi.spyOn(RecoveryCheck.prototype, 'problems').mockReturnValue([])
  await expect(drill(1, { steps: ['restore', total], ...slow })).rejects.toThrow(
    'the status passes before the cluster has a snapshot',
  )
})

async function startSite(setup: Setup) {
  const site = new Site(1, setup, () => {})
  site.risk = () => {}
  const workload = new Workload(site)
  await workload.start()
  return { site, workload }
}

test('the drill finds an empty store', async () => {
  const { site } = await startSite({ ...three, machines: ['a'] })
  site.flags.push('--restore-if-empty=false', '--backup-continuous=false')
  site.loseVolume('a')
  await expect(site.wait(10_000)).rejects.toThrow('a serves an empty store')
})

test('the drill finds a second cluster', async () => {
  const { site } = await startSite(three)
  site.cluster.partition('a')
  await site.cluster.stop('a')
  site.launch('a', '--force-new-cluster')
  await expect(site.wait(10_000)).rejects.toThrow('two clusters acknowledge writes')
})

test('a list of mostly removed members is reported, and the member restores once it is updated', async () => {
  const { site, workload } = await startSite({ ...three, machines: ['a'] })
  await grow(site)
  await grow(site)
  for (const name of ['a', 'm1']) await shrink(site, name)
  const problems = async () => {
    await fullyArchived(site, workload)
    return site.retry('the status is read', () => recoveryProblems(site))
  }
  expect(await problems()).toContain('without its data, member m2 would not restore')
  await updateOutdatedLists(site)
  expect(await problems()).toEqual([])
  const backup = await fullyArchived(site, workload)
  workload.acceptLoss(backup)
  site.loseVolume('m2')
  await site.ready('m2')
  expect(await workload.put()).toBeGreaterThan(backup.revision)
})

test('a replacement beside a quorum does not recommend a recovery', async () => {
  const { site } = await startSite({ ...three, source: 'init' })
  site.loseVolume('a')
  await site.ready('a')
  expect(site.recommends('a', 'the cluster has a quorum')).toBe(true)
  expect(site.recommends('a', 'metastore recover')).toBe(false)
})

test('a replacement that has not published its name is not ready', async () => {
  const { site, workload } = await startSite(three)
  await workload.startTopic()
  using _held = vi
    .spyOn(ReplicatedStore.prototype, 'publish')
    .mockReturnValue(new Promise(() => {}))
  await expect(procedures['replace a member'].run(site, undefined)).rejects.toThrow(
    /becomes ready.*partitions left to copy/s,
  )
})

test('the drill finds a replacement that is ready without its replicas', async () => {
  using _bug = vi.spyOn(Readiness.prototype, 'obstacle').mockResolvedValue(undefined)
  await expect(drill(20, { steps: ['replace every volume'], hasTopic: true })).rejects.toThrow(
    /record .* is lost|stuck waiting until .*record/,
  )
})

test('the drill finds a member that ignores the bootstrap in its log', async () => {
  const { get } = Object.getOwnPropertyDescriptor(OwnDirectory.prototype, 'standing')
  using _bug = vi.spyOn(OwnDirectory.prototype, 'standing', 'get').mockImplementation(function () {
    return { ...get.call(this), bootstrapId: 0n, upgraded: true }
  })
  await expect(
    drill(20, { steps: ['force a new cluster', 'force a new cluster'] }),
  ).rejects.toThrow(/joined the empty cluster|failed beside the empty cluster/)
})
