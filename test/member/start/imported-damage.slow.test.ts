import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { Member } from '../../../src/member/member.js'
import { system } from '../../../src/member/system/index.js'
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

test('a byte that flips after the import stops the importer before it has followers', async () => {
  await using folder = await temporaryFolder('imported-damage')
  const [a, b] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  const stopping = new AbortController()
  async function migrate(name: string, url: string, data: object, disk = system.disk) {
    const flags = [
      `--name=${name}`,
      `--data-dir=${join(folder.path, name)}`,
      '--listen-client-urls=http://127.0.0.1:0',
      `--listen-peer-urls=${url}`,
      `--initial-advertise-peer-urls=${url}`,
      `--initial-cluster=a=${a},b=${b}`,
    ]
    const etcd = new MachineDisk(new SimulatedClock(), seededRandom(1))
    await writeStoppedEtcd(etcd, flags, data)
    for (const [path, contents] of etcd.copy(folder.path)) {
      if (contents === 'directory') mkdirSync(path, { recursive: true })
      else writeFileSync(path, contents)
    }
    const environment = { ...system, disk, logger: silentLogger, signal: stopping.signal }
    return Member.start(configurationOf([...flags, '--migrate-from-etcd']), environment)
  }
  let openedCount = 0
  const openEngine = async (options) => {
    if (++openedCount === 2) await flipByteOf('from etcd', options.folder)
    return system.disk.openEngine(options)
  }
  const data = { first: 'from etcd', last: 'written later' }
  const importer = migrate('a', a, data, { ...system.disk, openEngine })
  const follower = migrate('b', b, {})
  await expect(importer).rejects.toMatchObject({ code: 'data-corrupt' })
  stopping.abort()
  await expect(follower).rejects.toThrow('aborted')
  const hasInstalled = (name: string) => existsSync(join(folder.path, name, 'etcd-import.json'))
  expect(['a', 'b'].filter(hasInstalled)).toEqual(['a'])
})
