import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { openCacheDirectory } from '../../src/cli/compile-cache.js'
import { entryPoint, startMember } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'
import { type TemporaryFolder, temporaryFolder } from '../support/temporary-folder.js'

let folder: TemporaryFolder
let home: string

beforeEach(async () => {
  folder = await temporaryFolder('startup')
  home = realpathSync(folder.path)
})

afterEach(() => folder.remove())

/** Returns Node flags that run `code` before the command. */
function preload(code: string): string[] {
  const path = join(home, 'preload.cjs')
  writeFileSync(path, code)
  return ['--require', path]
}

/** Makes a process print the libraries that the package itself loads, and the size of its own code. */
const reportLoading = () =>
  preload(String.raw`
    process.on('exit', () => {
      const { statSync, writeSync } = require('node:fs')
      const own = Object.values(require.cache).filter(({ filename }) => !filename.includes('node_modules'))
      // What libraries load in turn changes with their versions.
      const names = own
        .flatMap(({ children }) => children)
        .flatMap(({ filename }) => /node_modules\/((@[^/]+\/)?[^/]+)/.exec(filename)?.[1] ?? [])
      const kib = own.reduce((sum, { filename }) => sum + statSync(filename).size / 1024, 0)
      writeSync(1, 'loaded: ' + JSON.stringify({ libraries: [...new Set(names)].sort(), kib }) + '\n')
    })`)

const loadedBy = ({ output }: { output: string }) =>
  JSON.parse(/loaded: (.*)/.exec(output)?.[1] ?? '{}')

test('a plain start loads only the libraries that it needs', async () => {
  await using member = await startMember({
    engine: 'level',
    dataDirectory: join(home, 'data'),
    flags: ['--grpc-server', 'own'],
    nodeFlags: reportLoading(),
  })
  await member.process.stop()

  expect(loadedBy(member.process).libraries).toEqual([
    'classic-level',
    'commander',
    'fastest-levenshtein',
    ...(process.platform === 'linux' ? ['fs-native-extensions'] : []),
    'pino',
    'valibot',
  ])
})

test("a client command loads neither the server's settings nor the whole client", async () => {
  await using member = await startMember({ engine: 'level', dataDirectory: join(home, 'data') })
  const file = join(home, 'settings.env')
  writeFileSync(file, 'B=2\n')
  // Each limit leaves room to grow, but not for the 400 KiB of the rest of the client.
  const commands: [words: string[], maxKib: number, libraries?: string[]][] = [
    [['put', 'app/a', '1'], 550],
    [['get', 'app/a'], 550],
    [['history', 'app/a'], 650],
    [['status'], 700],
    [['topic', 'list'], 800],
    [['export', 'app/'], 800],
    [['import', file, '--prefix', 'other/'], 950],
    [['run', '--prefix', 'app/', '--', 'true'], 900, ['cross-spawn']],
  ]
  for (const [words, maxKib, libraries = []] of commands) {
    const command = await StartedProcess.run({
      command: process.execPath,
      args: [...reportLoading(), entryPoint, '--endpoints', member.endpoint, ...words],
    })
    expect(command.code, command.output).toBe(0)
    const loaded = loadedBy(command)
    expect(loaded.libraries, words[0]).toEqual(['@grpc/grpc-js', 'commander', ...libraries])
    expect(loaded.kib, words[0]).toBeLessThan(maxKib)
  }
})

test('a plain start does not load the code of partitions', async () => {
  const nodeFlags = preload(`
    process.on('exit', () => require('node:fs').writeSync(1, Object.keys(require.cache).join()))`)
  await using member = await startMember({
    engine: 'level',
    dataDirectory: join(home, 'data'),
    nodeFlags,
  })
  await member.process.stop()

  const chunks = join(entryPoint, '..', 'chunks')
  const isLoaded = (code: string) =>
    readdirSync(chunks)
      .filter((name) => readFileSync(join(chunks, name), 'utf8').includes(code))
      .map((name) => member.process.output.includes(join('chunks', name)))
  expect(isLoaded('function openTopics(')).toEqual([true])
  expect(isLoaded('function openPartitionGroups(')).toEqual([false])
})

describe('the compile cache', () => {
  const open = (env: NodeJS.ProcessEnv, changes: object = {}) =>
    openCacheDirectory({ ...process, platform: 'linux', env, ...changes })

  function directory(name: string, mode = 0o700): string {
    const path = join(home, name)
    mkdirSync(path, { recursive: true, mode: 0o700 })
    chmodSync(path, mode)
    return path
  }

  test('is enabled by the command before it loads libraries, and never by the library', async () => {
    const flags = preload(`
      require('node:module').enableCompileCache = (path) =>
        console.log(path, Object.keys(require.cache).some((file) => file.includes('node_modules')))`)
    const env = { XDG_CACHE_HOME: home, NODE_COMPILE_CACHE: '', NODE_DISABLE_COMPILE_CACHE: '' }
    const run = (...args: string[]) =>
      StartedProcess.run({ command: process.execPath, args: [...flags, ...args], env })
    expect(await run(join(entryPoint, '..', 'index.js'))).toMatchObject({ code: 0, output: '' })
    expect((await run(entryPoint, '--version')).output).toContain(`${home}/metastore false\n`)
  })

  test("is a private directory in the user's cache directory", () => {
    const expected = join(directory('.cache', 0o755), 'metastore')
    expect(open({ HOME: home })).toBe(expected)
    expect(open({ HOME: home })).toBe(expected)
    expect(statSync(expected).mode & 0o777).toBe(0o700)
    const onMac = join(directory('Library/Caches'), 'metastore')
    expect(open({ HOME: home }, { platform: 'darwin' })).toBe(onMac)
    expect(open({ HOME: home, XDG_CACHE_HOME: directory('x') })).toBe(join(home, 'x', 'metastore'))
  })

  test('creates nothing without a cache directory, or if Node has its own setting', () => {
    expect(open({})).toBeUndefined()
    expect(open({ HOME: home })).toBeUndefined()
    expect(open({ XDG_CACHE_HOME: '.' })).toBeUndefined()
    expect(open({ XDG_CACHE_HOME: home, NODE_COMPILE_CACHE: home })).toBeUndefined()
    expect(open({ XDG_CACHE_HOME: home, NODE_DISABLE_COMPILE_CACHE: '1' })).toBeUndefined()
    expect(open({ XDG_CACHE_HOME: home }, { geteuid: undefined })).toBeUndefined()
    expect(readdirSync(home)).toEqual([])
  })

  test('creates the directory that XDG_CACHE_HOME names, unless another user could replace it', () => {
    expect(open({ XDG_CACHE_HOME: join(home, 'new') })).toBe(join(home, 'new', 'metastore'))
    const shared = directory('shared', 0o777)
    expect(open({ XDG_CACHE_HOME: join(shared, 'new') })).toBeUndefined()
    expect(readdirSync(shared)).toEqual([])
  })

  test.each([
    [3, true],
    [4, false],
  ])('after %i other releases, keeps their code: %s', (count, isKept) => {
    const cache = directory('metastore')
    const code = 'v22.8.0-x64-00000000-0'
    directory(`metastore/${code}/entry`)
    writeFileSync(join(cache, 'notes'), '')
    for (let at = 0; at < count; at++) writeFileSync(join(cache, `used-by-0.0.${at}`), '')
    for (let start = 0; start < 2; start++) expect(open({ XDG_CACHE_HOME: home })).toBe(cache)
    const names = readdirSync(cache)
    expect(names.includes(code)).toBe(isKept)
    expect(names.filter((name) => name.startsWith('used-by-'))).toHaveLength(isKept ? 4 : 1)
    expect(names).toContain('notes')
  })

  test('is written once a member is ready, because it may be killed', async () => {
    const nodeFlags = preload(
      `require('node:module').flushCompileCache = () => console.log('flushed')`,
    )
    await using member = await startMember({
      engine: 'level',
      dataDirectory: join(home, 'data'),
      nodeFlags,
    })
    await member.process.stop()
    expect(member.process.output).toContain('flushed')
  })

  test('is not used where another user could plant code, or where it cannot be created', () => {
    directory('open/metastore', 0o777)
    directory('shared/below')
    directory('shared', 0o775)
    symlinkSync(directory('target'), join(directory('linked', 0o1777), 'metastore'))
    writeFileSync(join(directory('blocked'), 'metastore'), '')
    for (const name of ['open', 'shared', 'shared/below', 'linked', 'blocked']) {
      expect(open({ XDG_CACHE_HOME: join(home, name) }), name).toBeUndefined()
    }
    const anotherUser = { geteuid: () => statSync(home).uid + 1 }
    expect(open({ XDG_CACHE_HOME: home }, anotherUser)).toBeUndefined()
  })
})
