import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import type { Member } from '../../src/member/member.js'
import {
  ClusterService,
  KvService,
  MaintenanceService,
  TopicsService,
} from '../../src/wire/generated/services.js'
import { readKeys, readRecords } from '../storage/filled-directory.js'
import { entryPoint } from '../support/member-process.js'
import { bytes } from '../support/requests.js'
import { snapshotCommand } from '../support/snapshot-command.js'
import { StartedProcess } from '../support/started-process.js'
import { waitFor } from '../support/wait-for.js'
import { fixtureFlags, readExpected, unpackFixture } from '../upgrade/fixture.js'
import { FixtureClient } from '../upgrade/fixture-client.js'
import { readContents } from '../upgrade/fixture-contents.js'
import { startSmallMember } from './small-member.js'
import type { Subject } from './subject.js'

/** Checks the disk after a power loss, given how many operations had been acknowledged. */
type Check = (acknowledged: number) => Promise<void>

/** Each one records some work on the subject's disk, and returns the check. */
export const scenarios = {
  'first start': (subject: Subject) => firstStart(subject),
  'first start with --wal-dir and self-signed certificates': (subject: Subject) => {
    subject.flags.push('--peer-auto-tls')
    subject.flags.push('--listen-peer-urls', subject.peerUrl.replace('http:', 'https:'))
    return firstStart(withWalDirectory(subject))
  },
  load,
  compaction,
  'snapshot install': snapshotInstall,
  '--force-new-cluster': forceNewCluster,
  migration,
  restore,
  'restore with --wal-dir': (subject: Subject) => restore(withWalDirectory(subject)),
  'etcd import': etcdImport,
} satisfies Record<string, (subject: Subject) => Promise<Check>>

export type ScenarioName = keyof typeof scenarios

const topic = 'orders'
const keyOf = (index: number) => `key/${String(index).padStart(4, '0')}`
/** Eight values fill a WAL segment. */
const textOf = (index: number) => keyOf(index).repeat(1000)
const upTo = (count: number) => Array.from({ length: count }, (_, index) => index)

function withWalDirectory(subject: Subject): Subject {
  subject.storageFlags.push('--wal-dir', join(subject.disk.path, 'wal'))
  return subject
}

async function putKeys(client: FixtureClient, from: number, to: number): Promise<void> {
  for (let index = from; index < to; index++) await client.put(keyOf(index), textOf(index))
}

function createTopic(client: FixtureClient): Promise<unknown> {
  const request = { name: topic, partitions: 1, replicationFactor: 1 }
  return client.send(TopicsService.createTopic, request)
}

function append(client: FixtureClient, index: number): Promise<unknown> {
  return client.send(TopicsService.append, { topic, records: [bytes(textOf(index))] })
}

/** The first `count` keys must exist, and any later ones must be whole and without gaps. */
async function expectKeys(client: FixtureClient, count: number): Promise<void> {
  const keys = await readKeys(client)
  expect(keys.length, 'keys').toBeGreaterThanOrEqual(count)
  expect(keys).toEqual(upTo(keys.length).map((index) => `${keyOf(index)}=${textOf(index)}`))
  await client.put('writable', 'yes')
}

async function expectRecords(client: FixtureClient, count: number): Promise<void> {
  const records = await readRecords(client, 0)
  expect(records.length, 'records').toBeGreaterThanOrEqual(count)
  expect(records).toEqual(upTo(records.length).map(textOf))
}

async function firstStart(subject: Subject): Promise<Check> {
  await subject.disk.record()
  await using _member = await subject.spawn()
  using client = new FixtureClient(subject.endpoint)
  await putKeys(client, 0, 1)
  subject.disk.acknowledged = 1
  return (count) => subject.run((restarted) => expectKeys(restarted, count))
}

/** Concurrent puts and appends, across a rollover of both logs. */
async function load(subject: Subject): Promise<Check> {
  await using _member = await subject.spawn()
  using client = new FixtureClient(subject.endpoint)
  await subject.disk.record()
  await createTopic(client)
  for (const index of upTo(10)) {
    await Promise.all([putKeys(client, index, index + 1), append(client, index)])
    subject.disk.acknowledged++
  }
  return (count) =>
    subject.run(async (restarted) => {
      await expectKeys(restarted, count)
      if (count > 0) await expectRecords(restarted, count)
    })
}

/** Compacts the history, defragments, and writes until the WAL has lost its first segment. */
async function compaction(subject: Subject): Promise<Check> {
  subject.flags.push('--snapshot-catchup-entries', '1')
  await using _member = await subject.spawn()
  using client = new FixtureClient(subject.endpoint)
  await putKeys(client, 0, 5)
  await putKeys(client, 0, 5)
  const revision = await client.put('last', 'before the compaction')
  const { disk, dataDirectory } = subject
  disk.acknowledged = 5
  await disk.record()
  await client.send(KvService.compact, { revision, physical: true })
  await client.send(MaintenanceService.defragment)
  const segments = () =>
    readdirSync(join(dataDirectory, 'log')).filter((name) => name.endsWith('.log'))
  const [oldest] = segments()
  const putNext = async () => {
    await putKeys(client, disk.acknowledged, disk.acknowledged + 1)
    disk.acknowledged++
  }
  await waitFor(
    'the removal of a WAL segment',
    async () => {
      // The level engine flushes once writes pause. The memory engine needs them for a snapshot.
      if (subject.engine === 'memory' || segments().at(-1) === oldest) await putNext()
      return !segments().includes(oldest ?? '')
    },
    120_000,
  )
  await putNext()
  return (count) =>
    subject.run(async (restarted) => {
      await expectKeys(restarted, count)
      if (count === 5) return
      const compacted = { key: bytes(keyOf(0)), revision: revision - 1 }
      expect(await restarted.statusOf(KvService.range, compacted)).toBe('OUT_OF_RANGE')
    })
}

/** Two more members, which run in this process and keep their disks. */
async function startPeers(subject: Subject) {
  const [a, b, ...clientPorts] = await freePorts(4)
  const urls = { a: `http://127.0.0.1:${a}`, b: `http://127.0.0.1:${b}`, c: subject.peerUrl }
  const cluster = Object.entries(urls).map(([name, url]) => `${name}=${url}`)
  const flagsOf = (name: keyof typeof urls) => [
    `--name=${name}`,
    `--initial-advertise-peer-urls=${urls[name]}`,
    `--initial-cluster=${cluster.join()}`,
    '--snapshot-catchup-entries=1',
  ]
  subject.flags.push(...flagsOf('c'))
  const peers: Member[] = await Promise.all(
    (['a', 'b'] as const).map((name, at) =>
      startSmallMember([
        ...flagsOf(name),
        '--confirm-first-start',
        `--engine=${subject.engine}`,
        `--data-dir=${join(subject.disk.scratch, name)}`,
        `--listen-peer-urls=${urls[name]}`,
        `--listen-client-urls=http://127.0.0.1:${clientPorts[at]}`,
      ]),
    ),
  )
  const client = new FixtureClient(`127.0.0.1:${clientPorts[0]}`)
  const close = async () => {
    client.close()
    for (const peer of peers) await peer.close()
  }
  return { client, [Symbol.asyncDispose]: close }
}

/** Checks each copy as a cluster of its own, which also shortens its election timeout. */
function checkAlone(subject: Subject): Check {
  subject.flags.push('--heartbeat-interval=10', '--election-timeout=50')
  return (count) =>
    subject.run(async (client) => {
      await expectKeys(client, count)
      expect((await client.send(ClusterService.memberList)).members).toHaveLength(1)
    }, '--force-new-cluster')
}

async function snapshotInstall(subject: Subject): Promise<Check> {
  await using peers = await startPeers(subject)
  await putKeys(peers.client, 0, 3)
  await subject.run((joined) => expectKeys(joined, 3))
  await putKeys(peers.client, 3, 80)
  subject.disk.acknowledged = 3
  await subject.disk.record()
  await using member = await subject.spawn()
  const isInstalled = () => member.output.includes('installed a snapshot')
  await waitFor('the snapshot', isInstalled, 120_000)
  // The leader keeps a few entries after its snapshot.
  subject.disk.acknowledged = 40
  // The peers would treat an earlier state of this member as lost data.
  return checkAlone(subject)
}

async function forceNewCluster(subject: Subject): Promise<Check> {
  const [port] = await freePorts(1)
  subject.flags.push(`--initial-advertise-peer-urls=${subject.peerUrl}`)
  await subject.run(async (client) => {
    await putKeys(client, 0, 3)
    // This member never starts, so the cluster loses its quorum.
    await client.send(ClusterService.memberAdd, { peerUrls: [`http://127.0.0.1:${port}`] })
  })
  const check = checkAlone(subject)
  subject.disk.acknowledged = 3
  await subject.disk.record()
  await using _member = await subject.spawn('--force-new-cluster')
  return check
}

async function migration(subject: Subject): Promise<Check> {
  const release = 'cabc7d8'
  const { features, revision, contents } = readExpected(release, subject.engine)
  mkdirSync(subject.dataDirectory)
  unpackFixture(release, subject.engine, subject.dataDirectory)
  subject.flags.push(...fixtureFlags(features))
  await subject.disk.record()
  await using member = await subject.spawn()
  expect(member.output).toContain('migrated data')
  return () =>
    subject.run(async (client) => {
      expect(await readContents(client, features, revision)).toEqual(contents)
    })
}

/** Saves three keys and three records. Returns the snapshot's path. */
async function saveSnapshot(subject: Subject): Promise<string> {
  const { disk, endpoint } = subject
  const path = join(disk.scratch, 'backup.db')
  const flags = ['--data-dir', join(disk.scratch, 'original'), ...subject.flags]
  const member = await startSmallMember(flags)
  try {
    using client = new FixtureClient(endpoint)
    await putKeys(client, 0, 3)
    await createTopic(client)
    for (const index of upTo(3)) await append(client, index)
    const saved = await snapshotCommand('save', path, '--include-records', '--endpoints', endpoint)
    expect(saved).toEqual([0, expect.any(String)])
    return path
  } finally {
    await member.close()
  }
}

async function restore(subject: Subject): Promise<Check> {
  const { disk, dataDirectory } = subject
  const words = ['restore', await saveSnapshot(subject), ...subject.storageFlags]
  await disk.record()
  const args = [entryPoint, 'snapshot', ...words]
  const end = await StartedProcess.run({ command: process.execPath, args, env: disk.environment })
  expect(end.code, end.output).toBe(0)
  disk.acknowledged = 1
  return async (acknowledged) => {
    if (acknowledged === 0 && !existsSync(join(dataDirectory, 'member.json'))) {
      if (existsSync(dataDirectory) && readdirSync(dataDirectory).some((name) => name !== 'lock')) {
        await expect(subject.run(async () => {})).rejects.toThrow('unfinished restore')
      }
      const [code, printed] = await snapshotCommand(...words)
      expect(code, printed).toBe(0)
    }
    await subject.run(async (client) => {
      await expectKeys(client, 3)
      await expectRecords(client, 3)
    })
  }
}

async function etcdImport(subject: Subject): Promise<Check> {
  const words = ['snapshot', 'restore', await saveSnapshot(subject)]
  const env = { ...process.env, ETCDCTL_API: '3' }
  const restored = join(subject.disk.scratch, 'etcd')
  execFileSync('etcdctl', [...words, '--data-dir', restored], { env, stdio: 'pipe' })
  // etcd preallocates more than the disk holds.
  execFileSync('cp', ['-r', '--sparse=always', restored, subject.dataDirectory])
  await subject.disk.record()
  await using member = await subject.spawn()
  expect(member.output).toContain("imported etcd's data")
  return () => subject.run((client) => expectKeys(client, 3))
}
