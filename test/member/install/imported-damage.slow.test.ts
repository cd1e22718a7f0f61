import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { Member } from '../../../src/member/member.js'
import { system } from '../../../src/system/index.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'
import { configurationOf } from '../../sim/world/machine.js'
import { MachineDisk } from '../../sim/world/machine-disk.js'
import { writeStoppedEtcd } from '../../sim/world/stopped-etcd.js'
import { seededRandom } from '../../support/seeded-random.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

/** Goes through LevelDB, so that its own checksums still match. */
async function flipByteOf(value: string, folder: string): Promise<void> {
  const current = readdirSync(folder, { recursive: true }).find((name) => name.endsWith('CURRENT'))
  const encodings = { keyEncoding: 'buffer', valueEncoding: 'buffer' }
  await using database = new ClassicLevel(dirname(join(folder, current)), encodings)
  const [key, row] = (await database.iterator().all()).find(([, each]) => each.includes(value))
  row[row.indexOf(value)] ^= 1
  await database.put(key, row)
}

/** Flips a byte as a disk would, so that the checksum of its block no longer matches. */
function flipTableByteOf(value: string, folder: string): void {
  const names = readdirSync(folder, { recursive: true }).filter((name) => name.endsWith('.ldb'))
  const paths = names.map((name) => join(folder, name))
  const path = paths.find((each) => readFileSync(each).includes(value))
  const table = readFileSync(path)
  table[table.indexOf(value)] ^= 1
  writeFileSync(path, table)
}

async function clusterOf(names: string[], folder: string, signal?: AbortSignal) {
  const urls = (await freePorts(names.length)).map((port) => `http://127.0.0.1:${port}`)
  return async function migrate(name: string, data: object, disk = system.disk) {
    const url = urls[names.indexOf(name)]
    const flags = [
      `--name=${name}`,
      `--data-dir=${join(folder, name)}`,
      '--listen-client-urls=http://127.0.0.1:0',
      `--listen-peer-urls=${url}`,
      `--initial-advertise-peer-urls=${url}`,
      `--initial-cluster=${names.map((each, at) => `${each}=${urls[at]}`)}`,
    ]
    const etcd = new MachineDisk(new SimulatedClock(), seededRandom(1))
    await writeStoppedEtcd(etcd, flags, data)
    for (const [path, contents] of etcd.copy(folder)) {
      if (contents === 'directory') mkdirSync(path, { recursive: true })
      else writeFileSync(path, contents)
    }
    const environment = { ...system, disk, logger: silentLogger, signal }
    return Member.start(configurationOf([...flags, '--migrate-from-etcd']), environment)
  }
}

const data = { first: 'from etcd', last: 'written later' }

test('a byte that flips after the import stops the importer before it has followers', async () => {
  await using folder = await temporaryFolder('imported-damage')
  const stopping = new AbortController()
  const migrate = await clusterOf(['a', 'b'], folder.path, stopping.signal)
  let openedCount = 0
  const openEngine = async (options) => {
    if (++openedCount === 2) await flipByteOf('from etcd', options.folder)
    return system.disk.openEngine(options)
  }
  const importer = migrate('a', data, { ...system.disk, openEngine })
  const follower = migrate('b', {})
  await expect(importer).rejects.toMatchObject({ code: 'data-corrupt' })
  stopping.abort()
  await expect(follower).rejects.toThrow('aborted')
  const hasInstalled = (name: string) => existsSync(join(folder.path, name, 'etcd-import.json'))
  expect(['a', 'b'].filter(hasInstalled)).toEqual(['a'])
})

test('an importer without peers, which hashes nothing, verifies its tables before it opens', async () => {
  await using folder = await temporaryFolder('imported-damage')
  const migrate = await clusterOf(['a'], folder.path)
  const openings = []
  const openEngine = (options) => {
    if (openings.length === 1) flipTableByteOf('from etcd', options.folder)
    openings.push(system.disk.openEngine(options))
    return openings.at(-1)
  }
  const importer = migrate('a', data, { ...system.disk, openEngine }).then((each) => each.close())
  await expect(importer).rejects.toMatchObject({ code: 'data-corrupt' })
  await expect(openings[1]).rejects.toMatchObject({ code: 'data-corrupt' })
})
