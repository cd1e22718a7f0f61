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
  expect(await site.recover(name, { ...request, isDryRun: true })).toMatchObject({ access: opened })
  await site.recover(name, { ...request, keepsAccess: true })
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

test('without the flag, the status reports that authentication was turned off', async () => {
  const site = await securedSite()
  const { facts } = await site.cluster.complete(site.begin('a', { isDryRun: true }))
  const timeline = facts.backup.kind === 'data' && facts.backup.timeline
  // The later runs find authentication off, but nobody has confirmed that.
  for (const keepsAccess of [false, false, true]) {
    const { action } = await site.recover('a', { ...beforeAuth, timeline, keepsAccess })
    expect(action).toBe('seed')
    await site.serve('a')
    expect(site.cluster.store('a').auth.status().enabled).toBe(false)
    expect(await site.problems()).toContain('recovery-disabled-auth')
    site.killAll()
  }
})

test('a prepared recovery gets the newest access only when its source is named again', async () => {
  const site = await securedSite()
  await site.recover('a', beforeAuth)
  expect(await site.recover('a', { keepsAccess: true })).toMatchObject({
    action: 'choose',
    next: ['repeat its --from or --to, with --keep-access'],
  })
  await site.recover('a', { ...beforeAuth, keepsAccess: true })
  expect(await site.recover('a', { keepsAccess: true })).toMatchObject({ action: 'nothing' })
  await site.serve('a')
  await expectSecured(site, 'a')
})

test('the kept access outlasts the backup that it came from', async () => {
  const site = await securedSite()
  const { cluster } = site
  cluster.wipeDisk('a')
  await site.recover('a', { ...beforeAuth, keepsAccess: true })
  cluster.bucket.isUnreachable = () => true
  site.launch('a')
  await cluster.until(() =>
    cluster.logs('a').some(({ fields }) => /--from backup --keep-access$/.test(`${fields.hint}`)),
  )
  cluster.kill('a')
  await site.recover('a', { from: 'backup', keepsAccess: true })
  await site.serve('a')
  await expectSecured(site, 'a')
})

test('stale data is not served with --keep-access until the backup can be read', async () => {
  const site = await securedSite()
  const request = { from: 'local', keepsAccess: true } as const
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
  await site.recover('a', { from, keepsAccess: true })
  await site.serve('a')
  await expectSecured(site, 'a')
})

test('a snapshot is compared with the local data, and with the backup', async () => {
  const site = await securedSite()
  for (const name of ['a', 'c']) {
    const { plan } = await site.cluster.complete(site.beginSeed(name, 'snapshot'))
    expect(plan).toMatchObject({ access: { changes: { authentication: 'off' } } })
  }
})

test.for([false, true])('a large comparison leaves no files (empty disk: %s)', async (isEmpty) => {
  const site = await securedSite(['--engine=level'])
  if (isEmpty) site.cluster.wipeDisk('c')
  using estimate = vi.spyOn(growth, 'estimatePeakBytes').mockResolvedValue(2 ** 30)
  expect(await site.recover('c', { ...beforeAuth, isDryRun: true })).toMatchObject({
    access: opened,
  })
  expect(estimate).toHaveBeenCalled()
  const { disk } = site.cluster.machine('c')
  expect(disk.has(isEmpty ? dataDirectory : `${dataDirectory}/staged`)).toBe(false)
  await site.recover('c', { ...beforeAuth, keepsAccess: true })
  await site.serve('c')
  await expectSecured(site, 'c')
})
