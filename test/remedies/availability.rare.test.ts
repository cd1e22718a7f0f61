import { expect, test } from 'vitest'
import { createCluster } from '../support/init-cluster.js'
import { waitFor } from '../support/wait-for.js'
import { remedyIn } from './printed.js'

/** A cluster with one key that has lost `c` for good. */
async function withLostMember() {
  const cluster = await createCluster(['a', 'b', 'c'])
  const status = () => cluster.as('admin', 'status --check --command-timeout 2s')
  await Promise.all(['a', 'b', 'c'].map((name) => cluster.start(name)))
  await cluster.as('admin', 'put key value')
  await cluster.stop('c')
  cluster.wipe('c')
  const expectRecovered = async (voters: number) => {
    await waitFor('no problems', async () => (await status()).includes('no problems'), 60_000)
    const roles = (await status()).match(/ (leader|follower) /g)
    expect(roles).toHaveLength(voters)
    expect(await cluster.as('admin', 'get key')).toBe('value')
  }
  return { cluster, status, expectRecovered }
}

test('a replacement clears member-unreachable', async () => {
  const { cluster, status, expectRecovered } = await withLostMember()
  const remedy = remedyIn(await status(), 'replace-or-remove-member')
  const replace = remedy.flag('--replace', { NAME: 'c' })
  const added = await cluster.as('admin', `member add c --peer-urls https://${cluster.host('c')}:1`)
  expect([...remedyIn(added, 'replace-instead-of-adding').flag('--replace'), 'c']).toEqual(replace)
  await cluster.start('c', ...replace)
  await expectRecovered(3)
}, 120_000)

test('a removal clears member-unreachable, and a new member no-fault-tolerance', async () => {
  const { cluster, status, expectRecovered } = await withLostMember()
  const removal = remedyIn(await status(), 'replace-or-remove-member')
  await cluster.as('admin', removal.command('member remove', { NAME: 'c' }))
  expect(await status()).not.toContain('member-unreachable')

  const growth = remedyIn(await status(), 'grow-cluster')
  const values = { NAME: 'c', URLS: `https://${cluster.host('c')}:${cluster.port + 1}` }
  await cluster.as('admin', growth.command('member add', values))
  await cluster.start('c')
  await cluster.as('admin', growth.command('member promote', values))
  await expectRecovered(3)
}, 120_000)

test('starting the members that are down clears no-quorum', async () => {
  const { cluster, status, expectRecovered } = await withLostMember()
  await cluster.stop('b')
  await waitFor('no-quorum', async () => (await status()).includes('no-quorum'))
  const [first] = (await status()).match(/^ {2}[A-Z].*/gm)
  expect(first).toMatch(/^ {2}Start or reconnect a majority/)
  await cluster.start('b')
  await cluster.start('c', '--auto-replace-after=1ms')
  await expectRecovered(3)
}, 120_000)
