// A member that restarts with every revision of its continuous backup, but with older users.

import { describe, expect, test } from 'vitest'
import { type ChangeAuth, UserAddOptions } from '../../src/wire/index.js'
import { engineFlags, put, read } from '../sim/scenarios/requests.js'
import { SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { remedyIn } from './printed.js'
import { recoverAndStart, recoverFrom, recoverInTurn } from './recover-steps.js'

const waiting = 'waiting for a member that has the latest writes'
const removal = { userDelete: { name: 'former' } }

const change = (cluster: SimulatedCluster, name: string, request: Partial<ChangeAuth>) =>
  cluster.complete(cluster.store(name).auth.change(request))

const usersOf = async (cluster: SimulatedCluster, name: string) =>
  (await cluster.complete(cluster.store(name).auth.users())).users

async function production(names: string, ...more: string[]) {
  const flags = [`--backup-directory=${bucketUrl}`, ...more]
  const cluster = await SimulatedCluster.start({ names: [...names], flags })
  const options = UserAddOptions.create({ noPassword: true })
  for (const name of ['former', 'root'])
    await change(cluster, 'a', { userAdd: { name, password: '', hashedPassword: '', options } })
  await change(cluster, 'a', { userGrantRole: { user: 'root', role: 'root' } })
  await put(cluster, 'a', 'key', 'value')
  await cluster.advance(7000)
  return cluster
}

/** Stops all members, and gives `old` the disks that they had before `later` ran. */
async function goBack(cluster: SimulatedCluster, old: string, later = () => remove(cluster)) {
  const copies = [...old].map((name) => cluster.copyOf(cluster.machine(name).disk))
  await later()
  for (const name of old === 'a' ? old : 'abc') cluster.kill(name, 'power')
  for (const [at, name] of [...old].entries()) cluster.machine(name).disk = copies[at]
}

async function remove(cluster: SimulatedCluster, name = 'a') {
  await change(cluster, name, removal)
  await cluster.advance(7000)
}

async function failedStart(cluster: SimulatedCluster) {
  await expect(cluster.start('a')).rejects.toThrow('changes to users, roles or authentication')
  return cluster.machine('a').failure.message
}

const exitRemedies = {
  'restore-later-writes': (message) => remedyIn(message, 'restore-later-writes'),
  'give-up-later-writes': (message) => remedyIn(message, 'give-up-later-writes'),
}

async function follow(cluster: SimulatedCluster, id: keyof typeof exitRemedies) {
  const remedy = exitRemedies[id](await failedStart(cluster))
  await recoverAndStart(cluster, 'a', remedy.command('recover'))
  cluster.kill('a', 'power')
  await cluster.start('a')
  expect(await read(cluster, 'a', 'key')).toBe('value')
}

describe('a single member whose disk has a removed user', () => {
  const remedies = ['restore-later-writes', 'give-up-later-writes'] as const
  const cases = remedies.flatMap((id) =>
    engineFlags.map((engine, at) => ({ id, engine, starts: 5 * at })),
  )
  test.each(cases)('exits at each start, until $id ($engine)', async ({ id, engine, starts }) => {
    const cluster = await production('a', engine)
    await goBack(cluster, 'a')
    for (let count = 0; count < starts; count++) await failedStart(cluster)
    await follow(cluster, id)
    expect(await usersOf(cluster, 'a')).toEqual(['root'])
  })

  test('exits if other entries follow a change that enables authentication', async () => {
    const cluster = await production('a')
    await goBack(cluster, 'a', async () => {
      await change(cluster, 'a', { enable: {} })
      await cluster.stop('a')
      await cluster.start('a')
      await cluster.complete(cluster.store('a').leaseGrant({ ttl: 600 }))
      await cluster.advance(7000)
    })
    for (let count = 0; count < 5; count++) await failedStart(cluster)
    await follow(cluster, 'restore-later-writes')
    expect(cluster.store('a').auth.status().enabled).toBe(true)
  })

  test('exits if only a snapshot still has the removal', async () => {
    const cluster = await production('a', '--backup-every=1m', '--backup-retention=2m')
    await goBack(cluster, 'a', async () => {
      await remove(cluster)
      for (let minutes = 0; minutes < 6; minutes++) {
        await cluster.complete(cluster.store('a').leaseGrant({ ttl: 6000 }))
        await cluster.advance(60_000)
      }
    })
    await follow(cluster, 'restore-later-writes')
    expect(await usersOf(cluster, 'a')).toEqual(['root'])
  })
})

describe('a quorum whose disks have a removed user', () => {
  test.each(['recover-if-all-behind', 'continue-without-later-writes', 'c returns'] as const)(
    'serves nothing until %s',
    async (id) => {
      const cluster = await production('abc')
      await goBack(cluster, id === 'c returns' ? 'ab' : 'abc')
      for (const name of 'ab') cluster.launch(name)
      await cluster.advance(20_000)
      for (const name of 'ab') expect(cluster.store(name).gate.isOpen).toBe(false)
      const { hint } = cluster.logs('a', waiting)[0].fields
      cluster.launch('c')
      await cluster.advance(5000)
      if (id === 'recover-if-all-behind')
        await recoverInTurn(cluster, 'abc', remedyIn(hint, 'recover-if-all-behind'))
      else if (id !== 'c returns')
        await recoverFrom(cluster, 'abc', remedyIn(hint, 'continue-without-later-writes'))
      for (const name of 'abc') expect(await usersOf(cluster, name)).toEqual(['root'])
    },
  )
})

describe('members on their own disks', () => {
  test.each(['a', 'abc'])('restart right after a removal (%s)', async (names) => {
    const cluster = await production(names, '--backup-segment-interval=1s')
    await change(cluster, 'a', removal)
    await cluster.advance(1500)
    for (const name of names) cluster.kill(name, 'power')
    for (const name of names) cluster.launch(name)
    await cluster.converged()
    expect(await usersOf(cluster, 'a')).toEqual(['root'])
  })

  test('a follower that missed the removal completes a quorum', async () => {
    const cluster = await production('abc')
    await cluster.stop('c')
    await cluster.converged()
    await remove(cluster)
    for (const name of 'ab') cluster.kill(name, 'power')
    for (const name of 'bc') cluster.launch(name)
    await cluster.converged()
    await cluster.advance(10_000)
    expect(await usersOf(cluster, 'c')).toEqual(['root'])
    expect(cluster.logs('c', waiting)).toEqual([])
  })

  test.each([
    { copy: 'an identical copy has only run', isBeside: false, removes: false, flags: [] },
    {
      copy: 'an identical copy has removed a user beside it',
      isBeside: true,
      removes: true,
      flags: [],
    },
    {
      copy: 'a copy on another host has removed a user',
      isBeside: false,
      removes: true,
      flags: ['--initial-advertise-peer-urls=http://copy:2380'],
    },
  ])('production starts after $copy', async ({ isBeside, removes, flags }) => {
    const cluster = await production('a')
    if (!isBeside) await cluster.stop('a')
    const copy = cluster.addIsolatedMachine('copy')
    copy.disk = cluster.copyOf(cluster.machine('a').disk)
    copy.start([...cluster.flagsOf('a'), ...flags])
    await cluster.until(() => copy.member !== undefined)
    if (removes) await change(cluster, 'copy', removal)
    await cluster.advance(7000)
    await cluster.stop('copy')
    if (isBeside) await cluster.stop('a')
    await cluster.start('a')
    expect(await usersOf(cluster, 'a')).toEqual(['former', 'root'])
  })
})
