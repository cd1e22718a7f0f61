// Follows "Encryption" in docs/operations/backup.md on a cluster of real processes.

import { execFileSync } from 'node:child_process'
import { appendFileSync, copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { prefix } from '../cluster/bystanders/bystanders.js'
import { names, patience } from '../cluster/bystanders/operator.js'
import { Incident, incidentTimeoutMs as timeout } from '../cluster/recover/incident.js'
import { block } from '../guest/manual.js'
import { download } from './download.js'
import { newS3Url } from './s3-url.js'

const example = (pattern: RegExp) => block('operations/backup', pattern)
const secret = { key: 'vault/database', value: 'correct-horse-battery' }

test('a cluster changes its key, loses all volumes, and comes back', { timeout }, async () => {
  const url = newS3Url()
  const settings = 'backup-every: 5s\nbackup-retention: 5s\nbackup-segment-interval: 200ms\n'
  const incident = await Incident.start({ url, settings })
  const { operator } = incident
  const { path } = operator.folders
  const shell = (script: string) =>
    execFileSync('sh', ['-ec', script], { cwd: path('.'), stdio: 'pipe' })
  const command = async (pattern: RegExp) =>
    (await example(pattern))
      .trim()
      .replace('metastore ', '')
      .replace(/s3:\S+/, url)
  const changeKeyFile = async (step: RegExp) => {
    shell(await example(step))
    for (const name of names) {
      shell((await example(/for name/)).replace('a b c', name))
      await incident.write(name)
    }
    await incident.archived()
    await operator.run('status --check')
  }
  await operator.run(`put ${secret.key} ${secret.value}`)
  shell('. admin/env; ETCDCTL_API=3 etcdctl user add ann:password')

  await changeKeyFile(/age-keygen/)
  await changeKeyFile(/cp admin\/new/)
  const verify = await command(/--verify/)
  await expect
    .poll(() => operator.run(verify), { ...patience, interval: 2000 })
    .toMatch(/key 2 .*not needed by this backup/)
  await changeKeyFile(/mv admin\/new/)

  // With only the old key, the members wait for the right one.
  await incident.lose(...names)
  for (const name of names) {
    shell(`cp admin/old.key ${name}/backup.key`)
    const member = await operator.launch(name)
    await expect.poll(() => member.output, patience).toContain('cannot open the backup')
  }
  shell(await example(/for name/))
  await operator.untilPasses('status --check')
  await incident.write('a')
  await incident.archived()

  await incident.lose(...names)
  for (const name of names) await incident.recover(name)
  await incident.expectRecovered()
  expect(await operator.run(`get ${secret.key}`)).toContain(secret.value)

  await Promise.all(names.map((name) => operator.member(name).stop()))
  await operator.run(verify)
  const objects = await download(url)
  const plaintexts = [secret.key, secret.value, prefix, '$2b$1']
  const foundIn = (bytes: Buffer) => plaintexts.filter((text) => bytes.includes(text))
  for (const [name, bytes] of objects) {
    expect(foundIn(bytes), name).toEqual([])
    const isMarker = bytes.length <= 16
    if (isMarker) continue
    // Compression would hide plaintext from the search.
    expect(bytes.toString('latin1', 0, 21), name).toBe('age-encryption.org/v1')
  }
  writeFileSync(path('snapshot.db'), [...objects].findLast(([name]) => name.endsWith('.db'))[1])
  shell(await example(/age -d/))
  expect(foundIn(readFileSync(path('plain.db')))).toEqual(plaintexts)
})

test('an existing cluster turns encryption on, one member at a time', { timeout }, async () => {
  const [oldUrl, url] = [newS3Url(), newS3Url()]
  const incident = await Incident.start({ url: oldUrl, isEncrypted: false })
  const { operator } = incident
  const { folders } = operator
  const { path } = folders
  const changeUrl = (file: string) =>
    writeFileSync(path(file), readFileSync(path(file), 'utf8').replace(oldUrl, url))
  execFileSync('age-keygen', ['-o', path('admin/backup.key')], { stdio: 'pipe' })
  for (const name of names) {
    copyFileSync(path('admin/backup.key'), path(`${name}/backup.key`))
    changeUrl(`${name}/metastore.yaml`)
    appendFileSync(path(`${name}/metastore.yaml`), 'backup-key-file: backup.key\n')
    await operator.member(name).stop()
    await operator.startMember(name)
    await incident.write(name)
  }
  changeUrl('admin/cluster.json')
  folders.backupUrl = url

  await incident.expectRecovered()
  expect(await operator.run(`snapshot list ${url} --verify`)).toContain('key 1')
  expect(await operator.run(`export ${prefix} --from ${oldUrl} --backup-key-file=none`)).toContain(
    'kept',
  )
})
