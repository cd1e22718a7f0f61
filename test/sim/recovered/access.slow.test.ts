import { expect, test, vi } from 'vitest'
import * as growth from '../../../src/archive/replay/log-growth.js'
import { read } from '../scenarios/requests.js'
import { dataDirectory } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { beforeAuth, expectSecured, securedSite } from './access-site.js'
import { settleMs } from './site.js'

const opened = {
  changes: { authentication: 'off', returningUsers: ['former'], lostUsers: ['root'], widens: true },
}

test.for([
  { name: 'c', request: { from: 'local' }, engine: 'level' },
  { name: 'c', request: { from: 'local' }, engine: 'memory' },
  { name: 'a', request: beforeAuth, engine: 'memory' },
  { name: 'c', request: { ...beforeAuth, from: { url: bucketUrl } }, engine: 'level' },
] as const)('every member and a later restore keep the access: %j', async (given) => {
  const { name, request, engine } = given
  const site = await securedSite([`--engine=${engine}`])
  const { cluster, names } = site
  expect(
    await site.recover(name, { ...request, keepsAccess: false, isDryRun: true }),
  ).toMatchObject({ access: opened })
  await site.recover(name, request)
  await site.serve(name)
  expect(site.recordOf(name)).not.toContain('"access"')
  await site.join(...names.filter((each) => each !== name))
  await site.expectVoters()
  for (const each of names) await expectSecured(site, each)
  expect(await site.problems()).toEqual([])

  for (const isLost of [false, true]) {
    site.killAll()
    if (isLost) for (const each of names) cluster.wipeDisk(each)
    site.launch(...names)
    await site.expectVoters()
    await expectSecured(site, 'b')
    expect(await read(cluster, 'b', 'key')).toBe('wanted')
    await cluster.advance(settleMs)
  }
})

test('--keep-access=false takes the access of the source, which a later recovery keeps', async () => {
  const site = await securedSite()
  for (const request of [{ ...beforeAuth, keepsAccess: false }, { from: 'backup' } as const]) {
    await site.recover('a', request)
    await site.serve('a')
    expect(site.cluster.store('a').auth.status().enabled).toBe(false)
    await site.cluster.advance(settleMs)
    site.killAll()
  }
})

test('a prepared recovery changes its access only when its source is named again', async () => {
  const site = await securedSite()
  await site.recover('a', { ...beforeAuth, keepsAccess: false })
  expect(await site.recover('a', {})).toMatchObject({ action: 'nothing' })
  expect(await site.recover('a', { keepsAccess: true })).toMatchObject({
    action: 'choose',
    next: ['repeat its --from or --to, with --keep-access'],
  })
  await site.recover('a', beforeAuth)
  expect(await site.recover('a', { keepsAccess: true })).toMatchObject({ action: 'nothing' })
  expect(await site.recover('a', { keepsAccess: false })).toMatchObject({ action: 'choose' })
  await site.serve('a')
  await expectSecured(site, 'a')
})

test('the kept access outlasts the backup that it came from', async () => {
  const site = await securedSite()
  const { cluster } = site
  cluster.wipeDisk('a')
  await site.recover('a', beforeAuth)
  cluster.bucket.isUnreachable = () => true
  site.launch('a')
  await cluster.until(() =>
    cluster.logs('a').some(({ fields }) => /--from backup$/.test(`${fields.hint}`)),
  )
  cluster.kill('a')
  await site.recover('a', { from: 'backup' })
  await site.serve('a')
  await expectSecured(site, 'a')
})

test('stale data is not served until the backup can be read', async () => {
  const site = await securedSite()
  const request = { from: 'local' } as const
  site.cluster.bucket.isUnreachable = () => true
  expect(await site.recover('c', request)).toMatchObject({
    action: 'reject',
    next: expect.arrayContaining(['check the backup, which is unreachable']),
  })
  expect(site.recordOf('c')).toBe('')
  site.cluster.bucket.isUnreachable = () => false
  await site.recover('c', request)
  await site.serve('c')
  await expectSecured(site, 'c')
})

test.for(['local', 'backup'] as const)('the newest %s state keeps its own access', async (from) => {
  const site = await securedSite()
  if (from === 'backup') site.cluster.wipeDisk('a')
  await site.recover('a', { from })
  await site.serve('a')
  await expectSecured(site, 'a')
})

test('a snapshot is compared with the local data, and with the backup', async () => {
  const site = await securedSite()
  for (const name of ['a', 'c']) {
    const { plan } = await site.cluster.complete(site.beginSeed(name, 'snapshot'))
    expect(plan).toMatchObject({ keptAccess: { isEnabled: true } })
  }
})

test.for([false, true])('a large comparison leaves no files (empty disk: %s)', async (isEmpty) => {
  const site = await securedSite(['--engine=level'])
  if (isEmpty) site.cluster.wipeDisk('c')
  using estimate = vi.spyOn(growth, 'estimatePeakBytes').mockResolvedValue(2 ** 30)
  expect(await site.recover('c', { ...beforeAuth, isDryRun: true })).toMatchObject({
    access: { droppedUsers: ['former'] },
  })
  expect(estimate).toHaveBeenCalled()
  const { disk } = site.cluster.machine('c')
  expect(disk.has(isEmpty ? dataDirectory : `${dataDirectory}/staged`)).toBe(false)
  await site.recover('c', beforeAuth)
  await site.serve('c')
  await expectSecured(site, 'c')
})
