// 0.8.0 is the last release that archives records only with snapshots.
import { expect, test } from 'vitest'
import { listBaseSnapshots } from '../../../src/archive/format/index.js'
import { openTarget } from '../../../src/archive/target/index.js'
import { prefix } from '../../cluster/bystanders/bystanders.js'
import { names, type Operator, patience } from '../../cluster/bystanders/operator.js'
import { Incident, incidentTimeoutMs as timeout } from '../../cluster/recover/incident.js'
import { OwedRecords } from '../../cluster/recover/owed-records.js'
import { releasedBuild } from './mixed-cluster.js'

const old = (await releasedBuild('2896b61')).entryPoint

async function writerOf(operator: Operator): Promise<string | undefined> {
  return /writer: (\w+)/.exec(await operator.folders.as('admin', 'status'))?.[1]
}

/** Upgrades a follower that does not write the archive, and returns the writer. */
async function upgradeOne(operator: Operator): Promise<string> {
  const leader = await operator.leader()
  await expect.poll(() => writerOf(operator), patience).toBeDefined()
  const writer = await writerOf(operator)
  const upgraded = names.find((name) => name !== writer && name !== leader)
  await operator.member(upgraded).stop()
  await operator.startMember(upgraded)
  return writer
}

test('a cluster whose archive writer runs 0.8.0 loses no record', { timeout }, async () => {
  const incident = await Incident.start({}, old)
  const { operator } = incident
  const records = await OwedRecords.create(operator)
  const writer = await upgradeOne(operator)
  await records.append()
  await records.archived()
  expect(await writerOf(operator)).toBe(writer)

  await incident.lose(...names)
  await Promise.all(names.map((name) => operator.startMember(name)))
  await records.expectContinued()
})

test('0.8.0 restores keys and snapshot records beside record segments', { timeout }, async () => {
  const incident = await Incident.start()
  const { operator } = incident
  const records = await OwedRecords.create(operator)
  await records.archived()
  const restart = async (flags: string[]) => {
    await Promise.all(names.map((name) => operator.member(name).stop()))
    await Promise.all(names.map((name) => operator.startMember(name, flags)))
  }
  const target = await openTarget(operator.folders.backupUrl)
  const earlier = await listBaseSnapshots(target, undefined)
  await restart(['--backup-every=5s'])
  const hasNewBase = async () =>
    [...(await listBaseSnapshots(target, undefined))].some((name) => !earlier.has(name))
  await expect.poll(hasNewBase, patience).toBe(true)
  await restart([])
  await records.expectContinued()
  await operator.run(`put ${prefix}late kept`)
  await incident.archived(`${prefix}late`)
  await records.archived()

  await incident.lose(...names)
  await Promise.all(names.map((name) => operator.startMember(name, [], old)))
  expect(await operator.run(`get ${prefix}late`)).toContain('kept')
  records.keepRounds(1)
  await records.expectContinued()
})
