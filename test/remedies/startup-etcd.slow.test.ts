// Needs etcd and etcdctl.

import { execFileSync } from 'node:child_process'
import { mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { messageOf } from '../../src/base/errors/errors.js'
import { silentLogger } from '../../src/base/logging/logger.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { chooseDefaultDirectory } from '../../src/system/default-directory.js'
import { invoke } from '../member/configuration/invoke.js'
import { setup } from '../member/configuration/setup.js'
import { type ServerProcess, startEtcd } from '../support/member-process.js'
import { serveMember } from '../support/served-member.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { remedyIn } from './printed.js'

/** etcd's member a, which has a key. Others can be added. */
async function runningEtcd() {
  const folder = await temporaryFolder('etcd-remedies')
  const ports = await freePorts(6)
  const running = new Map<string, ServerProcess>()
  onTestFinished(async () => {
    for (const each of running.values()) await each[Symbol.asyncDispose]()
    await folder.remove()
  })
  const specOf = (name: string) => ({
    name,
    endpoint: `127.0.0.1:${ports['abc'.indexOf(name)]}`,
    peerUrl: `http://127.0.0.1:${ports['abc'.indexOf(name) + 3]}`,
  })
  const etcd = {
    names: ['a'],
    endpoint: specOf('a').endpoint,
    directoryOf: (name: string) => join(folder.path, `${name}.etcd`),
    etcdctl: (...words: string[]) =>
      String(execFileSync('etcdctl', ['--endpoints', etcd.endpoint, ...words], { stdio: 'pipe' })),
    /** Returns the member's ID. */
    add(name: string, ...flags: string[]) {
      const words = ['member', 'add', name, '--peer-urls', specOf(name).peerUrl, ...flags]
      etcd.names = [...new Set([...etcd.names, name])]
      return /Member +(\w+) added/.exec(etcd.etcdctl(...words))[1]
    },
    remove(name: string, id: string) {
      etcd.etcdctl('member', 'remove', id)
      etcd.names = etcd.names.filter((each) => each !== name)
    },
    async start(...names: string[]) {
      const initialCluster = etcd.names.map((name) => `${name}=${specOf(name).peerUrl}`).join()
      const start = async (name: string) => {
        const state = name === 'a' ? 'new' : 'existing'
        const flags = ['--strict-reconfig-check=false', `--initial-cluster-state=${state}`]
        const options = { dataDirectory: etcd.directoryOf(name), spec: specOf(name), flags }
        running.set(name, await startEtcd({ ...options, initialCluster }))
      }
      await Promise.all(names.map(start))
    },
    async stop(...names: string[]) {
      for (const name of names) await running.get(name).process.stop()
    },
    migrate: (name: string) =>
      serveMember(
        '--migrate-from-etcd',
        '--name',
        name,
        '--data-dir',
        etcd.directoryOf(name),
        '--listen-peer-urls',
        specOf(name).peerUrl,
        '--listen-client-urls',
        'http://127.0.0.1:0',
      ),
    errorOf: (name: string) => etcd.migrate(name).then(String, messageOf),
    async expectMigration() {
      // A write makes etcd store its latest index.
      etcd.etcdctl('put', 'last', 'write')
      await etcd.stop(...etcd.names.toReversed())
      const members = await Promise.all(etcd.names.map((name) => etcd.migrate(name)))
      onTestFinished(
        async () => void (await Promise.all(members.map(({ member }) => member.close()))),
      )
      for (const { member } of members) {
        const { kvs } = await member.store.range({ key: Buffer.from('key') })
        expect(String(kvs[0]?.value)).toBe('kept')
        expect(await member.store.members({ linearizable: true })).toHaveLength(members.length)
      }
    },
  }
  await etcd.start('a')
  etcd.etcdctl('put', 'key', 'kept')
  return etcd
}

type Etcd = Awaited<ReturnType<typeof runningEtcd>>

const promote = (etcd: Etcd, id: string) =>
  waitFor('the promotion', () => {
    try {
      return etcd.etcdctl('member', 'promote', id) !== ''
    } catch {
      return false
    }
  })

test.each(['start', 'remove'])('a member that has never started: %s it', async (choice) => {
  const etcd = await runningEtcd()
  const id = etcd.add('b', '--learner')
  await etcd.stop('a')
  const message = await etcd.errorOf('a')
  remedyIn(message, 'settle-unstarted-etcd-member')
  await etcd.start('a')
  if (choice === 'remove') etcd.remove('b', /member (\w+) has never/.exec(message)[1])
  else {
    await etcd.start('b')
    await promote(etcd, id)
  }
  await etcd.expectMigration()
})

test.each(['promote', 'remove'])('a learner: %s it', async (choice) => {
  const etcd = await runningEtcd()
  const id = etcd.add('b', '--learner')
  await etcd.start('b')
  await etcd.stop('b', 'a')
  remedyIn(await etcd.errorOf('a'), 'settle-etcd-learner')
  await etcd.start('a', 'b')
  if (choice === 'remove') etcd.remove('b', id)
  else await promote(etcd, id)
  await etcd.expectMigration()
})

test('a corrupt member is replaced in etcd', async () => {
  const etcd = await runningEtcd()
  const id = etcd.add('b')
  await etcd.start('b')
  const alarm = { action: 'ACTIVATE', alarm: 'CORRUPT', memberID: String(BigInt(`0x${id}`)) }
  const request = { method: 'POST', body: JSON.stringify(alarm) }
  await (await fetch(`http://${etcd.endpoint}/v3/maintenance/alarm`, request)).text()
  await etcd.stop('b', 'a')
  const message = await etcd.errorOf('a')
  remedyIn(message, 'replace-corrupt-etcd-member')
  await etcd.start('a', 'b')
  etcd.remove('b', /alarm for member (\w+)/.exec(message)[1])
  await etcd.stop('b')
  await waitFor('a to lead', () => /B, true/.test(etcd.etcdctl('endpoint', 'status')))
  rmSync(etcd.directoryOf('b'), { recursive: true })
  etcd.add('b')
  await etcd.start('b')
  etcd.etcdctl('alarm', 'disarm')
  await etcd.expectMigration()
})

test("etcd's default directory is migrated once metastore's is moved away", async () => {
  const etcd = await runningEtcd()
  const dataDirectory = etcd.directoryOf('a').replace(/etcd$/, 'metastore')
  mkdirSync(dataDirectory)
  const { configuration } = setup({ words: ['--migrate-from-etcd'] })
  const choose = () => chooseDefaultDirectory({ ...configuration, dataDirectory }, silentLogger)
  const remedy = remedyIn(await choose().catch(messageOf), 'choose-default-directory')
  renameSync(remedy.values.path, `${dataDirectory}.old`)
  expect(await choose()).toBe(etcd.directoryOf('a'))
  await etcd.expectMigration()
})

test("a member starts empty beside etcd's default directory only with --data-dir", async () => {
  const etcd = await runningEtcd()
  const dataDirectory = etcd.directoryOf('a').replace(/etcd$/, 'metastore')
  const configuration = { ...setup({}).configuration, dataDirectory }
  const message = await chooseDefaultDirectory(configuration, silentLogger).catch(messageOf)
  const words = remedyIn(message, 'start-beside-etcd').flag('--data-dir')
  expect(invoke({ words })).toMatchObject({
    hasDefaultDataDirectory: false,
    configuration: { dataDirectory },
  })
})
