import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { connect } from '../../../src/client.js'
import { startMember } from '../../support/member-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { builtRelease } from '../released-builds.js'
import { releasedBuild } from './mixed-cluster.js'
import { latestRelease, testedReleases } from './tested-releases.js'

const key = '__consumers/orders/mailer'

async function fill({ topics }): Promise<void> {
  await topics.create('orders')
  for (const value of 'abcd') await topics.producer('orders').send(value)
}

async function commitNext(consumer): Promise<string> {
  const { value: record } = await consumer.next()
  await consumer.commit(record)
  return record.value
}

async function runOnce({ topics }): Promise<string> {
  await using consumer = topics.consumer('orders', { name: 'mailer', autoCommit: true })
  return await commitNext(consumer)
}

const releases = testedReleases.filter((release) => release === latestRelease)

test.each(releases)('a client of $version shares its offsets with ours', async ({ commit }) => {
  const released = await import(
    pathToFileURL(join(await builtRelease(commit), 'dist/client.js')).href
  )
  await using folder = await temporaryFolder('consumers')
  await using member = await startMember({ engine: 'memory', dataDirectory: folder.path })
  await using old = released.connect([member.endpoint])
  await using current = connect([member.endpoint])
  await fill(current)

  expect(await runOnce(current)).toBe('a')
  expect(await current.json().get(key)).toMatchObject({ offsets: { 0: 1 }, epochs: { 0: '' } })
  expect([await runOnce(old), await runOnce(current)]).toEqual(['b', 'c'])
})

test.each(releases)('a consumer resumes and goes back on $version', async ({ commit }) => {
  const { entryPoint } = await releasedBuild(commit)
  await using folder = await temporaryFolder('consumers')
  await using member = await startMember({
    entryPoint,
    engine: 'memory',
    dataDirectory: folder.path,
  })
  await using client = connect([member.endpoint])
  await fill(client)
  expect(await runOnce(client)).toBe('a')

  const gaps = []
  const onGap = (gap) => gaps.push(gap)
  await using consumer = client.topics.consumer('orders', {
    name: 'mailer',
    autoCommit: true,
    onGap,
  })
  await consumer.ready()
  const earlier = await client.get(key)
  expect(await commitNext(consumer)).toBe('b')
  await client.put(key, earlier)
  expect([await commitNext(consumer), await commitNext(consumer)]).toEqual(['c', 'b'])
  expect(gaps).toEqual([{ partition: 0, from: 3, to: 1 }])
})
