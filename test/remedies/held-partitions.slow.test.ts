import { expect, test, vi } from 'vitest'
import { TopicPreview } from '../../src/cli/commands/topics/topic-preview.js'
import { problemKinds } from '../../src/domain/problems/kinds.js'
import { HeldPartitions } from '../../src/topics/controller/recovery/held-partitions.js'
import { DescribeTopicRequest } from '../../src/wire/index.js'
import { backupFlags } from '../sim/recovered/site.js'
import { TopicSite } from '../sim/recovered/topic-site.js'
import { put } from '../sim/scenarios/requests.js'
import { peerUrlOf } from '../sim/simulated-cluster.js'
import { remedyIn } from './printed.js'
import { recoverAndStart } from './recover-steps.js'
import { findingsOf, remediesOf } from './simulated-operator.js'

async function waitingOf({ cluster }: TopicSite) {
  await cluster.advance(2000)
  return (await findingsOf(cluster, 'a')).find(({ id }) => id === 'partitions-waiting')?.detail
}

async function removeAwaited({ cluster }: TopicSite, name: string) {
  const { awaited } = cluster.machine('a').port.services.statuses.own().recovery
  const id = awaited.find((each) => each.name === name).memberId
  await cluster.complete(cluster.store('a').cluster.removeMember({ id }))
}

function addAgain({ cluster }: TopicSite, name: string) {
  const request = { peerUrls: [peerUrlOf(name)], isLearner: true }
  return cluster.complete(cluster.store('a').cluster.addMember(request))
}

/** Only a is back, and it has missed the last record. */
async function withLaggingSeed() {
  const site = await TopicSite.open({ replicas: 3 })
  const partition = await site.partitionOn('b')
  await site.append('one')
  await site.cluster.advance(2000)
  site.cluster.kill('a')
  await site.append('two', [partition])
  await site.cluster.advance(50)
  site.killAll()
  await site.bringBack('a')
  expect(await waitingOf(site)).toBe('orders/0-2: waiting for b, c')
  return { site, partition, printed: problemKinds['partitions-waiting'].remedy }
}

async function summaryOf({ cluster }: TopicSite) {
  return (await findingsOf(cluster, 'a')).map(({ id, detail }) => `${id}: ${detail}`)
}

test('midway, the status names the machines to come, and has one next step', async () => {
  const site = await TopicSite.open({ replicas: 3, flags: backupFlags })
  const { cluster } = site
  await site.append('one')
  await cluster.advance(3000)
  site.killAll()
  for (const name of 'bc') cluster.wipeDisk(name)
  await site.bringBack('a')
  // The backup counts as behind after a minute.
  await cluster.advance(65_000)
  for (const [next, missing] of [
    ['b', 'b, c'],
    ['c', 'c'],
  ]) {
    expect(await summaryOf(site)).toEqual([
      `partitions-waiting: orders/0-2: waiting for ${missing}`,
      expect.stringMatching(`^recovery-incomplete: .*still missing: ${missing}$`),
    ])
    const printed = await remediesOf(cluster, 'a')
    expect(printed).not.toMatch(/accept-loss|member add/)
    const command = remedyIn(printed, 'recover-missing-members').command('recover')
    await recoverAndStart(cluster, next, command)
  }
  await cluster.advance(5000)
  expect(await summaryOf(site)).toEqual([])
  await site.expectRecords('one')
})

test.each([
  ['is still reading its copies', () => new Promise(() => {}), 'b, c'],
  [
    'cannot read its copies',
    () => Promise.reject(new Error('EIO')),
    'b, c, the unreadable copies of a',
  ],
])('a member that %s is not awaited as a machine', async (_, describe, awaited) => {
  const { site } = await withLaggingSeed()
  using _spy = vi.spyOn(HeldPartitions.prototype, 'describe').mockImplementation(describe)
  await site.cluster.advance(3000)
  expect(await waitingOf(site)).toBe(`orders/0-2: waiting for ${awaited}`)
})

test('keys are served while partitions wait, and the awaited machine brings the records', async () => {
  const { site, partition } = await withLaggingSeed()
  await put(site.cluster, 'a', 'key', 'value')
  await expect(site.read(partition)).rejects.toThrow('waits for its best copy')
  await site.join('b')
  expect(await site.read(partition)).toEqual(['one', 'two'])
  expect(await waitingOf(site)).toBeUndefined()
})

test('removing the machines ends the wait, and one that returns is asked first', async () => {
  const { site, partition, printed } = await withLaggingSeed()
  expect(remedyIn(printed, 'continue-without-machine').command('member')).toBe('member remove NAME')
  await removeAwaited(site, 'b')
  expect(await waitingOf(site)).toBe('orders/0-2: waiting for c')
  await removeAwaited(site, 'c')
  await site.expectRecords('one')
  await addAgain(site, 'b')
  expect(await site.recover('b')).toMatchObject({
    action: 'choose',
    reason: expect.stringMatching(new RegExp(`only the local data has in orders/${partition}$`)),
  })
})

test('accepting the loss continues one partition', async () => {
  const { site, printed } = await withLaggingSeed()
  const command = remedyIn(printed, 'continue-one-partition').command('topic')
  expect(command).toBe('topic accept-loss TOPIC --partition NUMBER')
  const preview = await TopicPreview.read(
    (_, request) => site.call('describe', DescribeTopicRequest.create(request)),
    'orders',
  )
  expect(preview.acceptLoss(0).action).toBe('accept data loss in partition 0 of topic orders')
  expect(await site.call('acceptLoss', { name: 'orders', partition: 0 })).toMatchObject({
    endOffset: 1,
  })
  expect(await waitingOf(site)).toBe('orders/1-2: waiting for b, c')
})

test('a partition without any copy restarts empty only on request, and else takes a late one', async () => {
  const site = await TopicSite.open()
  const [onB, onC] = [await site.partitionOn('b'), await site.partitionOn('c')]
  await site.append('one')
  site.killAll()
  await site.bringBack('a')
  expect(await site.call('acceptLoss', { name: 'orders', partition: onB })).toMatchObject({
    endOffset: 0,
  })
  for (const name of 'bc') await removeAwaited(site, name)
  await expect(site.read(onC)).rejects.toMatchObject({ code: 'partition-data-lost' })
  const { member } = await addAgain(site, 'c')
  await site.join('c')
  await site.cluster.converged(['a', 'c'])
  await site.cluster.complete(site.cluster.store('a').cluster.promoteMember({ id: member.id }))
  await site.cluster.advance(3000)
  expect(await site.read(onC)).toEqual(['one'])
})
