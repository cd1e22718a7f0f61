import { copyFile, rename, rm } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { readCatalogue } from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { readInvocation } from '../../src/cli/parsing/command-line.js'
import { readConfigText } from '../../src/member/configuration/index.js'
import { Member } from '../../src/member/member.js'
import { system } from '../../src/system/index.js'
import { createCluster } from '../support/init-cluster.js'
import { type Line, recordingLogger } from '../support/recording-logger.js'
import { runLine } from '../support/run-command.js'
import { waitFor } from '../support/wait-for.js'
import { remedyIn } from './printed.js'

const names = ['a', 'b', 'c']
const key = Buffer.from('key')

type Cluster = Awaited<ReturnType<typeof createCluster>>

const fileOf = (cluster: Cluster, name: string) => cluster.path(`${name}/metastore.yaml`)

/** A cluster from `init` that has lost all volumes. Its key is in a snapshot of its archive. */
async function lostCluster() {
  const cluster = await createCluster(names, {})
  const archive = cluster.path('backups')
  const [{ store }] = await Promise.all(
    names.map((name) => cluster.start(name, '--backup-every=1s')),
  )
  const { header } = await store.put({ key, value: Buffer.from('kept') })
  const target = await openTarget(archive, { keyFile: cluster.path('admin/backup.key') })
  const bases = async () => (await readCatalogue(target)).timelines[0]?.periods[0]?.bases ?? []
  const full = async () =>
    (await bases()).filter(({ position }) => position.revision >= header.revision)
  await waitFor('a snapshot', async () => (await full()).length > 0)
  await store.put({ key: Buffer.from('other'), value: key })
  await waitFor('a second snapshot', async () => (await full()).length > 1)
  await cluster.stop(...names)
  for (const name of names) cluster.wipe(name)
  const snapshot = target.locate((await full()).at(-1).snapshot)
  return { cluster, archive, snapshot, revision: header.revision }
}

async function run(line: string) {
  const { code, out, err } = await runLine(line, {})
  expect(code, err).toBe(0)
  return out + err
}

/** Returns the revision at which the members have started. */
async function expectOneCluster(cluster: Cluster, started = names, flags: string[] = []) {
  const members = await Promise.all(started.map((name) => cluster.start(name, ...flags)))
  const { header, kvs } = await members[0].store.range({ key })
  expect(String(kvs[0]?.value)).toBe('kept')
  await members[0].store.put({ key: Buffer.from('later'), value: key })
  for (const { store } of members) {
    expect((await store.range({ key: Buffer.from('later') })).kvs).toHaveLength(1)
  }
  return header.revision
}

/** Returns what the commands have printed. */
async function restoreAll(cluster: Cluster, words: string): Promise<string> {
  let printed = ''
  for (const name of names) {
    printed += await run(`snapshot restore ${words} --config-file ${fileOf(cluster, name)}`)
  }
  return printed
}

async function moveRestoredAway(cluster: Cluster) {
  for (const name of names) await rename(cluster.path(`${name}/data`), cluster.path(`${name}/old`))
}

/** Starts a member, and stops it once it has said what it waits for. */
async function hintOf(cluster: Cluster, name: string): Promise<string> {
  const words = ['--config-file', fileOf(cluster, name)]
  const { configuration } = readInvocation({ words, environment: {}, readFile: readConfigText })
  const lines: Line[] = []
  const stopping = new AbortController()
  const environment = { logger: recordingLogger(lines), signal: stopping.signal, onFatal() {} }
  const stopped = Member.start(configuration, { ...system, ...environment }).catch(() => {})
  const hint = () => lines.find(({ fields }) => fields.decision === 'wait')?.fields.hint
  await waitFor('a hint', () => hint() !== undefined).finally(() => stopping.abort())
  await stopped
  return String(hint())
}

test('two members restore one cluster with their configuration files', async () => {
  const { cluster } = await lostCluster()
  const remaining = ['a', 'b']
  const hints = await Promise.all(remaining.map((name) => hintOf(cluster, name)))
  for (const [at, name] of remaining.entries()) {
    const command = remedyIn(hints[at], 'recover-if-others-gone').command('recover')
    expect(command).toBe(`recover --config-file ${fileOf(cluster, name)}`)
    await run(`${command} --yes`)
  }
  await expectOneCluster(cluster, remaining)
})

test.each(['the archive', 'a copy'])(
  'a second restore of a snapshot in %s reuses no revision',
  async (place) => {
    const { cluster, snapshot } = await lostCluster()
    const file = place === 'a copy' ? cluster.path('copy.db') : snapshot
    if (file !== snapshot) await copyFile(snapshot, file)
    // The second token has no number, so it gives a lower revision.
    await restoreAll(cluster, `${file} --initial-cluster-token restored-1`)
    const first = await expectOneCluster(cluster)
    await cluster.stop(...names)
    for (const name of names) cluster.wipe(name)

    const again = `${file} --initial-cluster-token again`
    const printed = await restoreAll(cluster, again)
    expect(new Set(printed.match(/--bump-revision \d+/g)).size).toBe(1)
    const remedy =
      file === snapshot
        ? remedyIn(printed, 'bump-past-backups')
        : remedyIn(printed, 'bump-if-restored-before')
    await moveRestoredAway(cluster)
    await restoreAll(cluster, `${again} ${remedy.command('--bump-revision')}`)
    expect(await expectOneCluster(cluster)).toBeGreaterThan(first + 1)
  },
)

/** Runs `recover` on the first machine as given, and then follows the steps that it prints. */
async function recoverAll(cluster: Cluster, first: string) {
  expect(await run(`${first} --yes`)).toContain('on each other machine in turn')
  const { store } = await cluster.start('a')
  for (const name of ['b', 'c']) {
    await run(`recover --config-file ${fileOf(cluster, name)} --yes`)
    const joined = await cluster.start(name)
    expect(String((await joined.store.range({ key })).kvs[0]?.value)).toBe('kept')
  }
  expect(await store.members()).toHaveLength(3)
  return store
}

test('snapshot restore --from prints a recover command that restores the same point', async () => {
  const { cluster, archive, revision } = await lostCluster()
  const line = `snapshot restore --from ${archive} --to ${revision} --config-file ${fileOf(cluster, 'a')} --initial-cluster-token again --bump-revision 0`
  const remedy = remedyIn((await runLine(line, {})).err, 'recover-from-archive')
  const store = await recoverAll(cluster, remedy.command('recover'))
  expect((await store.range({ key: Buffer.from('other') })).kvs).toEqual([])
})

test('the newest snapshot is restored if there is no continuous backup', async () => {
  const { cluster, archive } = await lostCluster()
  await rm(`${archive}/continuous`, { recursive: true })
  const line = `recover --config-file ${fileOf(cluster, 'a')}`
  const { err } = await runLine(`${line} --from ${archive} --yes`, {})
  const remedy = remedyIn(err, 'restore-newest-snapshot')
  await recoverAll(cluster, `${line} ${remedy.command('--from')}`)
})
