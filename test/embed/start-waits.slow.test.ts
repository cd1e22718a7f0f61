import { mkdirSync, writeFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { generateBackupKey } from '../../src/archive/target/index.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { createMetastore } from '../support/embedded-server.js'
import { recordingLogger } from '../support/recording-logger.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'

const warnings: string[] = []
beforeAll(() => {
  vi.spyOn(process, 'emitWarning').mockImplementation((text) => warnings.push(text))
})
afterAll(() => vi.restoreAllMocks())

const warningsOf = (name) => warnings.filter((text) => text.includes(`${name} is still starting`))
const untilWarned = (name, part) =>
  waitFor(`a warning with ${part}`, () => warningsOf(name).some((text) => text.includes(part)))

const withBackup = (name, path, settings = {}) => ({
  name,
  dataDirectory: `${path}/data`,
  settings: {
    'backup-directory': `${path}/backup`,
    ...settings,
  },
})

test.concurrent('a start names a missing key file, and continues once it exists', async () => {
  await using folder = await temporaryFolder('waits')
  mkdirSync(`${folder.path}/backup`)
  const key = `${folder.path}/mistyped.key`
  const starting = createMetastore(withBackup('keyless', folder.path, { 'backup-key-file': key }))
  await untilWarned('keyless', key)
  writeFileSync(key, await generateBackupKey(), { mode: 0o600 })
  await (await starting).close()
  const typo = `${folder.path}/typo.key`
  await using _ = await createMetastore(
    withBackup('keyless', folder.path, { 'backup-key-file': typo }),
  )
  await waitFor('the warning of a restart', () =>
    warnings.some(
      (text) => text.includes('keyless cannot write its backup') && text.includes(typo),
    ),
  )
})

test.concurrent('a start names a missing backup by its option', async () => {
  await using folder = await temporaryFolder('waits')
  const starting = createMetastore(withBackup('unmounted', folder.path))
  await untilWarned('unmounted', "check settings['backup-directory']")
  expect(String(warningsOf('unmounted'))).toContain(`mkdir -p ${folder.path}/backup`)
  mkdirSync(`${folder.path}/backup`)
  await (await starting).close()
  expect(warningsOf('unmounted')).toHaveLength(1)
})

test.concurrent('with a logger, a wait is only logged', async () => {
  await using folder = await temporaryFolder('waits')
  const lines = []
  const logger = recordingLogger(lines)
  const starting = createMetastore({ ...withBackup('logged', folder.path), logger })
  await waitFor('the line', () =>
    lines.some(({ message }) => /cannot reach the backup/.test(message)),
  )
  mkdirSync(`${folder.path}/backup`)
  await (await starting).close()
  expect(warningsOf('logged')).toEqual([])
})

test.concurrent('a start waits for a quorum to set up users, and says so', async () => {
  const [early, late, lone, absent] = (await freePorts(4)).map((port) => `http://127.0.0.1:${port}`)
  const options = { initialCluster: { early, late }, auth: { users: {} }, electionTimeoutMs: 500 }
  const starting = createMetastore({ ...options, name: 'early', waitClusterReadyTimeoutMs: 1 })
  await untilWarned('early', 'start the other members')
  // The start must outlast a request that times out.
  await using other = await createMetastore({
    name: 'lone',
    initialCluster: { lone, absent },
    electionTimeoutMs: 500,
    waitClusterReadyTimeoutMs: 1,
  })
  await expect(other.store.put({ key: Buffer.from('key') })).rejects.toThrow('no leader')
  const servers = await Promise.all([starting, createMetastore({ ...options, name: 'late' })])
  await Promise.all(servers.map((server) => server.close()))
})

test('a key variable stops the start, unless the settings name a key or none', async () => {
  await using folder = await temporaryFolder('waits')
  const key = `${folder.path}/backup.key`
  writeFileSync(key, await generateBackupKey(), { mode: 0o600 })
  vi.stubEnv('METASTORE_BACKUP_KEY_FILE', key)
  onTestFinished(() => void vi.unstubAllEnvs())
  const start = (name, more = {}) =>
    createMetastore(
      withBackup(name, `${folder.path}/${name}`, { 'restore-if-empty': false, ...more }),
    )
  await expect(start('missed')).rejects.toThrow(
    "this member ignores METASTORE_BACKUP_KEY_FILE, so backups would not be encrypted; set settings['backup-key-file']",
  )
  for (const [name, file] of Object.entries({ plain: 'none', keyed: key }))
    await (await start(name, { 'backup-key-file': file })).close()
})
