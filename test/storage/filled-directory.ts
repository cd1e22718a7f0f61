// Builds a data directory with every kind of file, and reads its contents back.
import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { readInvocation } from '../../src/cli/parsing/command-line.js'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { newIdentities } from '../../src/member/admission/identities.js'
import { writeIdentities } from '../../src/member/admission/identities-file.js'
import { Member } from '../../src/member/member.js'
import { LevelFolders } from '../../src/store/engine/level/level-folders.js'
import { system } from '../../src/system/index.js'
import { KvService, TopicsService } from '../../src/wire/generated/services.js'
import type { EngineName } from '../support/member-process.js'
import { recordingLogger } from '../support/recording-logger.js'
import { bytes } from '../support/requests.js'
import { waitFor } from '../support/wait-for.js'
import { FixtureClient } from '../upgrade/fixture-client.js'
import { fileKinds, filesIn } from './file-kinds.js'

/** Small sizes, so that a little data yields several segments, a snapshot and a saved index. */
const tuning = {
  storage: { segmentBytes: 64 * 1024, snapshotThresholdBytes: 512 * 1024 },
  indexSaving: { intervalMs: 100, leastChanges: 1 },
}
const topic = 'orders'

export interface Contents {
  readonly keys: readonly string[]
  /** By partition. */
  readonly records: readonly (readonly string[])[]
}

/** Fills `directory` through two lives of a member, and returns what was acknowledged. */
export async function fillDirectory(engine: EngineName, directory: string): Promise<Contents> {
  const keys: string[] = []
  const records: string[][] = [[], []]
  const write = async (client: FixtureClient, count: number) => {
    for (let i = 0; i < count; i++) {
      const key = `key/${String(keys.length).padStart(4, '0')}`
      const value = key.repeat(1000)
      await client.put(key, value)
      keys.push(`${key}=${value}`)
      await append(client, i % 2, value)
    }
  }
  const append = async (client: FixtureClient, partition: number, record: string) => {
    await client.send(TopicsService.append, { topic, partition, records: [bytes(record)] })
    records[partition]?.push(record)
  }
  const appears = (pattern: RegExp) =>
    waitFor(`a file like ${pattern}`, () => filesIn(directory).some((file) => pattern.test(file)))

  await live(engine, directory, async (client) => {
    await client.send(TopicsService.createTopic, {
      name: topic,
      partitions: 2,
      replicationFactor: 1,
    })
    await write(client, 80)
    await appears(engine === 'level' ? /^index-/ : /\.snapshot$/)
    await appears(/^topics-backup\/.*log$/)
  })
  if (engine === 'level') await replaceDatabase(join(directory, 'level'))
  await live(engine, directory, async (client) => {
    // After 8 MiB, a partition moves its records from the shared log to its own files.
    for (let i = 0; i < 9; i++) await append(client, 0, String(i).repeat(1024 * 1024))
    await appears(/\.records$/)
    await write(client, 24)
    if (engine !== 'level') return
    // Damage to LevelDB's last batch looks like a truncation, so keep that batch out of the log's middle.
    const lastKey = keys.at(-1).split('=')[0]
    const hasLastKey = (file) =>
      fileKinds['LevelDB log'].pattern.test(file) &&
      readFileSync(join(directory, file)).includes(lastKey)
    await waitFor('the batch', () => filesIn(directory).some(hasLastKey))
    await write(client, 1)
  })
  for (const copy of ['set-aside/1', 'partitions/set-aside/log/1']) {
    cpSync(join(directory, 'member.json'), join(directory, copy, 'member.json'))
  }
  // A member writes this once it meets a peer.
  await writeIdentities({ fileSystem: system.disk.fileSystem, directory }, newIdentities(1n))
  return { keys, records }
}

async function live(
  engine: EngineName,
  directory: string,
  work: (client: FixtureClient) => Promise<void>,
): Promise<void> {
  const endpoint = `127.0.0.1:${await freePort()}`
  const words = ['--engine', engine, '--data-dir', directory]
  words.push('--listen-client-urls', `http://${endpoint}`)
  const invocation = readInvocation({ words, environment: {}, readFile: () => '' })
  if (invocation.kind !== 'serve') throw new Error('nothing to serve')
  const environment = { ...system, tuning, logger: recordingLogger([]), onFatal: () => {} }
  const member = await Member.start(invocation.configuration, environment)
  try {
    using client = new FixtureClient(endpoint)
    await work(client)
  } finally {
    await member.close()
  }
}

/** Gives the folder the layout that it has after a snapshot from the leader. */
async function replaceDatabase(folder: string): Promise<void> {
  const names = readdirSync(folder)
  mkdirSync(join(folder, 'state-1'))
  for (const name of names) renameSync(join(folder, name), join(folder, 'state-1', name))
  await new LevelFolders(folder).activate(join(folder, 'state-1'))
}

export async function readKeys(client: FixtureClient): Promise<string[]> {
  const range = { key: bytes('key/'), rangeEnd: bytes('key0') }
  const { kvs } = await client.send(KvService.range, range)
  return kvs.map(({ key, value }) => `${key}=${value}`)
}

export async function readRecords(client: FixtureClient, partition: number): Promise<string[]> {
  const records: string[] = []
  for (;;) {
    const request = { topic, partition, offset: records.length, maxBytes: 3 * 1024 * 1024 }
    const found = await client.send(TopicsService.read, request)
    if (found.records.length === 0) return records
    records.push(...found.records.map(String))
  }
}
