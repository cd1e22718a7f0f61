// Members that disagree on whether topic records are backed up.

import { expect, test } from 'vitest'
import { settleMs } from '../sim/recovered/site.js'
import { TopicSite } from '../sim/recovered/topic-site.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { remedyIn } from './printed.js'
import { findingsOf, remediesOf } from './simulated-operator.js'

const omit = ['--backup-include-records=false']

async function restart({ cluster }: TopicSite, names: Iterable<string>, flags: string[]) {
  for (const name of names) {
    await cluster.stop(name)
    await cluster.start(name, flags)
    await cluster.converged()
  }
  await cluster.advance(settleMs)
}

const open = (...flags: string[]) =>
  TopicSite.open({ flags: [`--backup-directory=${bucketUrl}`, ...flags], replicas: 3 })

const problemsOf = async ({ cluster }: TopicSite) =>
  (await findingsOf(cluster, 'a')).map(({ id, detail }) => `${id}: ${detail}`)

test('a writer that omits records is reported, and the remedy backs up what it has left out', async () => {
  const site = await open()
  const { cluster } = site
  await restart(site, 'abc', omit)
  await site.append('first')
  const writer = cluster.running.find(
    (name) => cluster.machine(name).port.services.statuses.own().archive.writing,
  )
  const others = cluster.running.filter((name) => name !== writer)
  await restart(site, others, [])
  await site.append('second')
  expect(await problemsOf(site)).toEqual([
    `backup-records-differ: topic records are backed up by ${others.join(', ')}, but not by ${writer}`,
  ])
  const [include] = remedyIn(await remediesOf(cluster, 'a'), 'agree-on-records').commands
  await restart(site, [writer], [include])
  expect(await problemsOf(site)).toEqual([])
  await site.loseAll()
  await site.expectRecords('first', 'second')
})

test('scheduled snapshots are reported too, until every member omits records', async () => {
  const site = await open('--backup-continuous=false')
  await restart(site, 'c', omit)
  const [, everywhere] = remedyIn(await remediesOf(site.cluster, 'a'), 'agree-on-records').commands
  await restart(site, 'ab', [everywhere])
  expect(await problemsOf(site)).toEqual([])
})

test('the setting is not reported while there are no topics', async () => {
  const site = await open()
  await site.delete()
  await restart(site, 'c', omit)
  expect(await problemsOf(site)).toEqual([])
  await site.create(3)
  await site.cluster.advance(settleMs)
  expect(await problemsOf(site)).toEqual([expect.stringMatching(/but not by c$/)])
})
