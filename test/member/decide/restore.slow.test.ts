import { mkdir, readdir, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { readCatalogue, snapshotName } from '../../../src/archive/format/index.js'
import { openTarget } from '../../../src/archive/target/index.js'
import { Member } from '../../../src/member/member.js'
import { system } from '../../../src/system/index.js'
import { configurationOf } from '../../sim/world/machine.js'
import { type Line, recordingLogger } from '../../support/recording-logger.js'
import { serveMember } from '../../support/served-member.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'

async function setUp() {
  const folder = await temporaryFolder('archive-source')
  const archive = `${folder.path}/archive`
  await mkdir(archive)
  const target = await openTarget(archive)
  const flagsOf = (directory: string, port: number) => [
    '--data-dir',
    `${folder.path}/${directory}`,
    `--initial-advertise-peer-urls=http://127.0.0.1:${port}`,
    `--backup-directory=${archive}`,
    '--backup-continuous',
    '--restore-if-empty',
  ]
  const lines: Line[] = []
  const load = (flags: string[], overrides = {}) => {
    const environment = { ...system, logger: recordingLogger(lines), onFatal() {}, ...overrides }
    const configuration = configurationOf([...flags, '--listen-client-urls=http://127.0.0.1:0'])
    return Member.run(configuration, environment, (member) => member.close())
  }
  return { ...folder, archive, target, flagsOf, lines, load }
}

test('a backup is restored only at its own addresses, with a warning of a newer snapshot', async () => {
  await using set = await setUp()
  {
    await using _ = await serveMember(...set.flagsOf('old', 1))
    const periods = async () => (await readCatalogue(set.target)).timelines[0]?.periods.length
    await waitFor('a base', async () => (await periods()) > 0)
  }
  await expect(set.load(set.flagsOf('other', 2))).rejects.toMatchObject({
    code: 'configuration-invalid',
    message: expect.stringMatching(
      /not among its voters .*127.0.0.1:1.*metastore recover --name .* --backup-directory \S+archive /s,
    ),
  })
  expect(await readdir(set.path)).toEqual(['archive', 'old'])
  expect(await set.target.list('restores')).toEqual([])

  const newer = snapshotName(Date.UTC(2999, 0))
  await writeFile(`${set.archive}/${newer}`, '')
  await set.load([...set.flagsOf('own', 1), '--initial-cluster-token=new'])
  expect(await readdir(`${set.path}/own`)).toContain('member.json')
  expect(JSON.stringify(set.lines)).toContain(`${newer} is newer`)
})

test('an empty directory that is not writable is taken for a bare mount point', async () => {
  await using set = await setUp()
  const stop = new AbortController()
  const disk = { ...system.disk, checkWritable: () => Promise.reject(new Error('EACCES')) }
  const loading = set.load(set.flagsOf('data', 1), { disk, signal: stop.signal })
  await waitFor('a log line', () => set.lines.length > 0)
  stop.abort(new Error('stopped'))
  await expect(loading).rejects.toThrow('stopped')
  expect(set.lines.map(({ message }) => message)).toEqual([
    'cannot reach the backup to restore; retrying',
  ])
})
