// 0.7.0 is the last release that knows nothing of encryption.
import { cpSync, existsSync, rmSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { createSite, filesIn, oldKey } from '../../archive/target/encryption/site.js'
import { archivedThrough } from '../../support/archive-progress.js'
import { startMember } from '../../support/member-process.js'
import { runLine } from '../../support/run-command.js'
import { waitFor } from '../../support/wait-for.js'
import { FixtureClient } from '../fixture-client.js'
import { builtRelease } from '../released-builds.js'

const entryPoint = `${await builtRelease('b60abb0')}/dist/main.js`
const continuous = '--backup-continuous'
const eager = ['--backup-every=1s', '--backup-keep=1']

/** `old` is a data directory of 0.7.0, of the same cluster as the archive. */
async function encryptedArchive(mode: string[]) {
  const { folder, directory } = await createSite()
  const backup = `--backup-directory=${directory}`
  const key = `--backup-key-file=${folder}/backup.key`
  writeFileSync(`${folder}/backup.key`, oldKey)
  const startOld = (name: string, flags: string[]) =>
    startMember({ entryPoint, engine: 'level', dataDirectory: `${folder}/${name}`, flags })
  await (await startOld('old', [])).process.stop()
  const dataDirectory = `${folder}/new`
  cpSync(`${folder}/old`, dataDirectory, { recursive: true })
  await using member = await startMember({
    engine: 'level',
    dataDirectory,
    flags: [backup, key, ...mode],
  })
  await waitFor('a snapshot', () => member.process.output.includes('saved backup'))
  if (mode.includes(continuous)) {
    using client = new FixtureClient(member.endpoint)
    await client.put('key', 'hunter2')
    await archivedThrough(member.endpoint)
    await waitFor('the current timeline', () => existsSync(`${directory}/continuous/current`))
  }
  await member.process.stop()
  async function runOld(name: string, flags: string[], until: RegExp) {
    await using old = await startOld(name, [backup, ...flags])
    using client = new FixtureClient(old.endpoint)
    await client.put('key', 'from 0.7.0')
    await expect.poll(() => old.process.output, { timeout: 30_000 }).toMatch(until)
    await old.process.stop()
  }
  /** In S3, no object can take a folder's place. */
  const actLikeS3 = () => rmSync(`${directory}/owners`)
  return { directory, key, runOld, actLikeS3 }
}

const threeBackups = /(?:saved backup.*){3}/s

test('0.7.0 neither continues an encrypted archive, nor starts empty, nor takes it over', async () => {
  const { directory, key, runOld, actLikeS3 } = await encryptedArchive([continuous])
  actLikeS3()
  const before = filesIn(directory)
  const tooOld = /needs a release of metastore newer/
  const flags = [continuous, '--backup-every=1s', '--backup-retention=1s']
  await runOld('old', flags, tooOld)
  await expect(runOld('empty', [continuous, '--restore-if-empty'], /^/)).rejects.toThrow(tooOld)
  expect(filesIn(directory)).toEqual(before)

  await runOld('stranger', flags, threeBackups)
  expect(filesIn(directory)).toMatchObject(before)
  const exported = await runLine(`export key --from ${directory} ${key}`, {})
  expect(exported).toMatchObject({ code: 0, out: expect.stringContaining('hunter2') })
})

test('0.7.0 adds no snapshot to an encrypted directory, and deletes none in a bucket', async () => {
  const { directory, runOld, actLikeS3 } = await encryptedArchive(['--backup-every=1s'])
  const { owners, ...before } = filesIn(directory)
  await runOld('old', eager, /backup failed/)
  expect(filesIn(directory)).toEqual({ owners, ...before })
  actLikeS3()
  await runOld('old', eager, threeBackups)
  expect(filesIn(directory)).toMatchObject(before)
})
