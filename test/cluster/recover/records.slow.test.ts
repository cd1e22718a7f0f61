// test/s3/records.test.ts has the loss of all disks.
import { expect, test } from 'vitest'
import { entryPoint } from '../../support/member-process.js'
import { prefix } from '../bystanders/bystanders.js'
import { names, Operator, patience } from '../bystanders/operator.js'
import { Incident, runRecover, incidentTimeoutMs as timeout } from './incident.js'
import { OwedRecords } from './owed-records.js'

/** Returns a time after all earlier writes, and before all later ones. */
async function passedMoment(): Promise<string> {
  const chosen = new Date(Date.now() + 1)
  await expect.poll(Date.now).toBeGreaterThan(chosen.getTime())
  return chosen.toISOString()
}

test('each member brings its records to a new address', { timeout }, async () => {
  const incident = await Incident.start()
  const records = await OwedRecords.create(incident.operator)
  await records.archived()
  const first = await incident.operator.leader()
  await incident.kill(...names)
  records.deleteArchived()
  for (const name of names) await incident.operator.folders.move(name)

  for (const name of new Set([first, ...names])) await incident.recover(name)
  await records.expectContinued()
  await records.archived()
  await incident.expectRecovered()
  await records.expectKept()
})

test('a survivor that is one put behind keeps the put and the records', { timeout }, async () => {
  const incident = await Incident.start()
  const { operator } = incident
  const records = await OwedRecords.create(operator)
  await records.archived()
  await incident.kill('a')
  await operator.untilPasses(`put ${prefix}late kept`)
  await incident.archived(`${prefix}late`)
  await incident.lose('b', 'c')

  for (const name of names) await incident.recover(name)
  expect(await operator.run(`get ${prefix}late`)).toContain('kept')
  await records.expectContinued()

  // The recovery page's remedy for partitions that ended up on one member.
  for (const [at, name] of names.entries())
    await operator.run(`topic reassign single ${name} --partition ${at}`)
  const hosts = async () => {
    const { partitions } = JSON.parse(await operator.run('topic describe single --json'))
    return partitions.flatMap(({ replicas }) => replicas.map(({ name }) => name))
  }
  await expect.poll(hosts, patience).toEqual(names)
  await records.expectKept()
})

test('the second of two survivors among five brings its partition', { timeout }, async () => {
  const five = [...names, 'd', 'e']
  const operator = await Operator.start(entryPoint, {}, five)
  const records = await OwedRecords.create(operator, { single: 1 }, 2)
  await records.archived()
  const { partitions } = JSON.parse(await operator.run('topic describe single --json'))
  const survivors = new Set<string>(partitions.map(({ replicas }) => replicas[0].name))
  expect(survivors.size).toBe(2)
  await Promise.all(five.map((name) => operator.member(name).kill()))
  records.deleteArchived()

  for (const name of survivors) {
    const { code, output } = await runRecover(operator.folders.path(name), '--yes')
    expect(code, output).toBe(0)
    await operator.startMember(name)
  }
  await records.expectContinued()
})

test('recover --to keeps the records from before a deletion', { timeout }, async () => {
  const incident = await Incident.start()
  const { operator } = incident
  const records = await OwedRecords.create(operator)
  const chosen = await passedMoment()
  await records.append()
  await records.archived()
  await operator.run(`del ${prefix}000`)
  await operator.run('topic delete single')
  await operator.run(`put ${prefix}mistake unwanted`)
  await incident.archived(`${prefix}mistake`)
  for (const name of names) await operator.member(name).stop()

  await incident.recover('a', '--to', chosen)
  for (const name of ['b', 'c']) await incident.recover(name, '--from=cluster')
  expect(await operator.run(`get ${prefix}000`)).toContain('kept')
  records.keepRounds(1)
  await records.expectContinued()
})
