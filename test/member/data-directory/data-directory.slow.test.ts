import { chmod, mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { metastoreVersion } from '../../../src/base/version.js'
import { DataDirectory } from '../../../src/member/data-directory/data-directory.js'
import { install } from '../../../src/member/data-directory/install.js'
import type { MemberIdentity } from '../../../src/member/data-directory/member-identity.js'
import { inspectDisk } from '../../../src/member/decide/inspect-disk.js'
import { systemDisk } from '../../../src/system/disk.js'
import { entryPoint } from '../../support/member-process.js'
import { StartedProcess } from '../../support/started-process.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'

const initialMembers = [{ id: 2n, name: 'one', peerUrls: ['http://one:1', 'http://one:2'] }]
const ids = { clusterId: 1n, memberId: 2n }
const identity: MemberIdentity = { ...ids, engine: 'memory', name: 'one', initialMembers }

let folder: TemporaryFolder
let root: string
let path: string
let walPath: string
const opened: DataDirectory[] = []

beforeEach(async () => {
  folder = await temporaryFolder('directory')
  root = folder.path
  path = join(root, 'deep', 'data')
  walPath = join(root, 'wal')
})

afterEach(async () => {
  await Promise.all(opened.splice(0).map((directory) => directory.close()))
  await folder.remove()
})

interface Choice {
  readonly walDirectory?: string
  readonly identity?: Partial<MemberIdentity>
  readonly setsAside?: boolean
}

async function open(choice: Choice = {}): Promise<DataDirectory> {
  const wanted = { ...identity, ...choice.identity }
  const { walDirectory, setsAside } = choice
  const location = { disk: systemDisk, dataDirectory: path, walDirectory, engine: wanted.engine }
  const hasData = !setsAside && (await inspectDisk(location)).kind === 'data'
  const directory = await (hasData
    ? DataDirectory.open(location)
    : install(location, wanted, { setsAside }))
  opened.push(directory)
  return directory
}

async function make(choice: Choice = {}): Promise<void> {
  await (await open(choice)).close()
}

/** Returns the error message, after checking that the failed open changed nothing. */
async function rejection(choice: Choice = {}): Promise<string> {
  const before = await pictureOf(root)
  const error = await open(choice).catch((reason: unknown) => reason)
  expect(error).toMatchObject({ name: 'MetastoreError', code: 'data-directory-unusable' })
  expect(await pictureOf(root)).toEqual(before)
  const { message } = error as Error
  expect(message).not.toContain('\n')
  return message
}

/** Lists every file with its size and timestamp. */
async function pictureOf(directory: string): Promise<string[]> {
  const names = await readdir(directory, { recursive: true })
  const lines = names.map(async (name) => {
    const { size, mtimeMs, mode } = await stat(join(directory, name))
    return `${name} ${size} ${mtimeMs} ${mode}`
  })
  return (await Promise.all(lines)).sort()
}

describe("a member's data directory", () => {
  test('is created with its parents, its folders and its record', async () => {
    const directory = await open()
    expect(directory.storage.directory).toBe(path)
    expect((await readdir(path)).sort()).toEqual(['lock', 'log', 'member.json', 'snapshots'])
    expect(JSON.parse(await readFile(join(path, 'member.json'), 'utf8'))).toEqual({
      formatVersion: 1,
      holds: 'everything',
      engine: 'memory',
      clusterId: '0000000000000001',
      memberId: '0000000000000002',
      name: 'one',
      founders: [
        { id: '0000000000000002', name: 'one', peerUrls: ['http://one:1', 'http://one:2'] },
      ],
    })
  })

  test('keeps the member identity and initial members regardless of later flags', async () => {
    const others = [...initialMembers, { id: 3n, name: 'two', peerUrls: ['http://two:1'] }]
    const whole = { ...identity, initialMembers: others }
    await make({ identity: whole })
    const asAnother = await open({ identity: { memberId: 9n, clusterId: 8n } })
    expect(asAnother.identity).toEqual(whole)
    await asAnother.close()
    const saidWithoutTheOthers = await open({ identity: { clusterId: 7n } })
    expect(saidWithoutTheOthers.identity).toEqual(whole)
  })

  test('belongs to a single-member cluster if its record lists no initial members', async () => {
    await make()
    const file = join(path, 'member.json')
    const { founders: _, ...record } = JSON.parse(await readFile(file, 'utf8'))
    await writeFile(file, JSON.stringify(record))
    expect((await open()).identity.initialMembers).toEqual([{ id: 2n, name: 'one', peerUrls: [] }])
  })

  test('has a folder for LevelDB with that engine', async () => {
    const directory = await open({ identity: { engine: 'level' } })
    expect(directory.levelFolder).toBe(join(path, 'level'))
    expect(await readdir(path)).toContain('level')
  })

  test('can be reopened, even under another member name', async () => {
    await make()
    await writeFile(join(path, 'log', 'something'), 'x')
    await make({ identity: { name: 'two' } })
    expect(await readdir(join(path, 'log'))).toEqual(['something'])
  })

  test('can be an existing empty directory or the root of a volume', async () => {
    await mkdir(join(path, 'lost+found'), { recursive: true })
    await make()
    expect(await readdir(path)).toContain('member.json')
  })

  test('is re-created after an interrupted first start', async () => {
    await make()
    await rm(join(path, 'member.json'))
    await writeFile(join(path, 'member.json.new'), '{"formatVer')
    await make()
    expect((await readdir(path)).sort()).toEqual(['lock', 'log', 'member.json', 'snapshots'])
  })

  test('can be closed twice', async () => {
    const directory = await open()
    await Promise.all([directory.close(), directory.close()])
    await directory.close()
    await make()
  })
})

describe('a separate log directory', () => {
  test('holds the log, while the data directory holds the rest', async () => {
    const directory = await open({ walDirectory: walPath, identity: { engine: 'level' } })
    expect(directory.storage.directory).toBe(walPath)
    expect((await readdir(walPath)).sort()).toEqual(['lock', 'log', 'member.json', 'snapshots'])
    expect((await readdir(path)).sort()).toEqual(['level', 'lock', 'member.json'])
    await directory.close()
    await make({ walDirectory: walPath, identity: { engine: 'level' } })
  })

  test('is required on every start, cannot be added later, and cannot be used as a data directory', async () => {
    await make({ walDirectory: walPath })
    expect(await rejection()).toBe(
      `data directory ${path}: was created with a separate log directory; specify it with --wal-dir`,
    )
    const other = join(root, 'other')
    expect(await rejection({ walDirectory: other })).toBe(
      `log directory ${other}: does not contain this member's write-ahead log`,
    )
    expect(await rejection({ walDirectory: root })).toBe(
      `log directory ${root}: must not be or contain the data directory`,
    )
    for (const name of ['level', 'restoring']) {
      expect(await rejection({ walDirectory: join(path, name) })).toBe(
        `log directory ${join(path, name)}: the data directory uses "${name}"; choose another name`,
      )
    }
    path = walPath
    expect(await rejection()).toBe(
      `data directory ${walPath}: contains only a member's write-ahead log (--wal-dir), not its data`,
    )
    path = other
    await make()
    expect(await rejection({ walDirectory: walPath })).toBe(
      `data directory ${other}: contains its own write-ahead log; --wal-dir cannot be added later`,
    )
  })

  test.each(['wal', 'member/wal', 'log'])('can be %s inside the data directory', async (name) => {
    const walDirectory = join(path, name)
    await make({ walDirectory })
    await writeFile(join(walDirectory, 'log', 'something'), 'x')
    const again = await open({ walDirectory })
    expect(await readdir(join(again.storage.directory, 'log'))).toEqual(['something'])
    await again.close()
    await make({ walDirectory, setsAside: 'other' })
    expect(await readdir(join(walDirectory, 'log'))).toEqual([])
  })

  test('is locked too', async () => {
    await open({ walDirectory: walPath })
    path = join(root, 'second')
    await expect(open({ walDirectory: walPath })).rejects.toThrow(
      `log directory ${walPath}: is in use by another process`,
    )
  })
})

describe('rejects in one line and leaves unchanged', () => {
  test('a foreign directory', async () => {
    await mkdir(join(path, 'log'), { recursive: true })
    await writeFile(join(path, 'log', '1'), 'somebody else wrote this')
    expect(await rejection()).toBe(
      `data directory ${path}: is not empty and has no member.json, so it is not a metastore directory`,
    )
  })

  test('a file in place of the directory', async () => {
    await writeFile(join(root, 'deep'), '')
    expect(await rejection()).toBe(
      `data directory ${path}: a component of the path is not a directory`,
    )
    path = join(root, 'deep')
    expect(await rejection()).toBe(
      `data directory ${path}: a component of the path is not a directory`,
    )
  })

  test('data of another engine', async () => {
    await make()
    expect(await rejection({ identity: { engine: 'level' } })).toBe(
      `data directory ${path}: was created with engine "memory", not "level" (--engine)`,
    )
  })

  test('the log of another member', async () => {
    await make({ walDirectory: walPath })
    await rm(path, { recursive: true })
    const other = join(root, 'other')
    await make({ walDirectory: other, identity: { memberId: 3n } })
    expect(await rejection({ walDirectory: walPath })).toBe(
      `data directory ${path}: belongs to a different member than the log directory`,
    )
  })

  test('data in a newer format, regardless of the rest of its record', async () => {
    await make()
    await writeFile(join(path, 'member.json'), '{"formatVersion": 2, "shape": "new"}')
    expect(await rejection()).toBe(
      `data directory ${path}: needs a release of metastore newer than ${metastoreVersion}: member.json has member record format 2, and this release reads up to 1`,
    )
  })

  test.each(['', '{"formatVersion": 1}', '[]'])('a damaged record: %j', async (text) => {
    await make()
    await writeFile(join(path, 'member.json'), text)
    expect(await rejection()).toBe(`data directory ${path}: member.json is corrupt`)
  })

  test('a member whose log is missing', async () => {
    await make()
    await rm(join(path, 'log'), { recursive: true })
    expect(await rejection()).toBe(`data directory ${path}: subdirectory "log" is missing`)
  })

  test('a second owner in the same process', async () => {
    await open()
    await expect(open()).rejects.toThrow(`data directory ${path}: is in use by another process`)
  })

  test('a read-only directory', async () => {
    await make()
    const folders = [root, join(root, 'deep'), path]
    for (const name of folders) await chmod(name, 0o555)
    await chmod(join(path, 'member.json'), 0o444)
    const reason = 'permission denied: it must be readable and writable'
    const before = await pictureOf(root)
    for (const directory of [path, join(root, 'deep', 'another')]) {
      const message = `data directory ${directory}: ${reason}`
      expect(await serveUnprivileged(directory)).toMatchObject({
        code: 1,
        output: `metastore: ${message}\n`,
      })
      expect(await embedUnprivileged(directory)).toEqual({
        name: 'MetastoreError',
        code: 'data-directory-unusable',
        message,
      })
    }
    expect(await pictureOf(root)).toEqual(before)
    for (const name of folders) await chmod(name, 0o755)
  })
})

/** Drops the capability with which root bypasses file permissions. */
function runUnprivileged(...nodeArgs: string[]) {
  const restricted = ['setpriv', '--bounding-set=-dac_override', '--inh-caps=-all']
  const [command, ...args] = [...(process.geteuid?.() === 0 ? restricted : []), process.execPath]
  return StartedProcess.run({ command, args: [...args, ...nodeArgs] })
}

function serveUnprivileged(directory: string) {
  const listen = ['client', 'peer'].map((kind) => `--listen-${kind}-urls=http://127.0.0.1:0`)
  const flags = ['--log-level=error', '--engine=memory', `--data-dir=${directory}`]
  return runUnprivileged(entryPoint, ...flags, ...listen)
}

/** Returns the error. */
async function embedUnprivileged(directory: string) {
  const program = `
    const { Metastore } = await import('metastore-server')
    await Metastore.create({ engine: 'memory', dataDirectory: process.argv[1] }).catch(
      ({ name, code, message }) => console.log(JSON.stringify({ name, code, message })),
    )`
  const { output } = await runUnprivileged('--input-type=module', '--eval', program, directory)
  return JSON.parse(output)
}
