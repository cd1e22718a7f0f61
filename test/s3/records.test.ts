import { expect, test } from 'vitest'
import { names } from '../cluster/bystanders/operator.js'
import { Incident, incidentTimeoutMs as timeout } from '../cluster/recover/incident.js'
import { OwedRecords, recordText } from '../cluster/recover/owed-records.js'
import { download } from './download.js'
import { newS3Url } from './s3-url.js'

test('an encrypted backup keeps every record when all disks are lost', { timeout }, async () => {
  const url = newS3Url()
  const incident = await Incident.start({ url })
  const { operator } = incident
  const records = await OwedRecords.create(operator)
  await records.archived()

  await incident.lose(...names)
  await Promise.all(names.map((name) => operator.startMember(name)))
  await records.expectContinued()
  await records.archived()

  await incident.lose(...names)
  for (const name of names) await incident.recover(name)
  await records.expectContinued()

  await Promise.all(names.map((name) => operator.member(name).stop()))
  await operator.run(`snapshot list ${url} --verify`)
  const objects = [...(await download(url))]
  expect(objects.some(([name]) => /-records-.*\.seg$/.test(name))).toBe(true)
  for (const [name, bytes] of objects) expect(bytes.includes(recordText), name).toBe(false)
})
