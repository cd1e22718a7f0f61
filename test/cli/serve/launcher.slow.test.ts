import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { clientFlags } from '../../../src/cli/parsing/command-definition.js'
import { deployedLaunch } from '../../bench/deployed-launch.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const library = 'libjemalloc.so.2'
const launcher = readFileSync(join(root, 'deploy/launcher.sh'), 'utf8')
const program = `const { LD_PRELOAD, MALLOC_CONF } = process.env
const isLoaded = require('node:fs').readFileSync('/proc/self/maps', 'utf8').includes('${library}')
console.log(JSON.stringify({ isLoaded, LD_PRELOAD, MALLOC_CONF }))`
const untouched = { isLoaded: false }

/** Returns the allocator and the variables that the launcher gives to a command line. */
async function launch(words: string, { env = {}, script = launcher, before = ':' } = {}) {
  await using bundle = await temporaryFolder('launcher')
  const at = (path: string) => join(bundle.path, path)
  for (const folder of ['bin', 'dist', 'runtime/bin']) mkdirSync(at(folder), { recursive: true })
  writeFileSync(at('bin/metastore'), script)
  writeFileSync(at('dist/main.js'), program)
  symlinkSync(process.execPath, at('runtime/bin/node'))
  const command = `${before}; exec /bin/sh bin/metastore ${words}`
  const result = spawnSync('/bin/sh', ['-c', command], { cwd: bundle.path, env, encoding: 'utf8' })
  expect(result).toMatchObject({ status: 0, stderr: '' })
  return JSON.parse(result.stdout)
}

test.each(['', 'serve --name a', '--name run --data-dir=a', '-wal-dir a', '--debug --name a'])(
  'a member gets jemalloc, from the libjemalloc2 package: metastore %s',
  async (words) => {
    expect(await launch(words)).toMatchObject({ isLoaded: true })
  },
)

test.each([
  'run --prefix a -- program',
  '--endpoints a run',
  '--endpoints=a run',
  '--json status',
  '-wjson status',
  '-w json status',
  '--version',
  ...clientFlags.filter(({ required }) => !required).map(({ long }) => `${long} run`),
])('a command has no allocator to pass on to its programs: metastore %s', async (words) => {
  expect(await launch(words)).toEqual(untouched)
})

test('a member starts silently where jemalloc is not installed', async () => {
  const script = launcher.replaceAll(library, 'libmissing.so.2')
  expect(await launch('', { script })).toEqual(untouched)
})

test.each([
  { env: { LD_PRELOAD: '' }, expected: untouched },
  { env: { LD_PRELOAD: 'libm.so.6' }, expected: untouched },
  { env: { MALLOC_CONF: 'narenas:3' }, expected: { isLoaded: true, LD_PRELOAD: library } },
])("the user's settings take precedence: $env", async ({ env, expected }) => {
  expect(await launch('', { env })).toEqual({ ...env, ...expected })
})

test.each(['-d', '-v'])('a member under ulimit %s keeps the default allocator', async (flag) => {
  expect(await launch('', { before: `ulimit ${flag} 100000000` })).toEqual(untouched)
})

test('the benchmark gives members the same allocator', async () => {
  const { LD_PRELOAD, MALLOC_CONF } = await launch('')
  expect(deployedLaunch(root).environment).toMatchObject({ LD_PRELOAD, MALLOC_CONF })
})

test.each([
  { lacksLibrary: true, env: {} },
  { lacksLibrary: true, env: { LD_LIBRARY_PATH: '/app/lib:/app/more' } },
  { lacksLibrary: false, env: {} },
])(
  "the image's libatomic is a fallback that programs do not inherit: $lacksLibrary, $env",
  async ({ lacksLibrary, env }) => {
    await using image = await temporaryFolder('launcher')
    const at = (path: string) => join(image.path, path)
    for (const path of ['package.json', 'deploy/restore-library-path.js'])
      cpSync(join(root, path), at(path))
    cpSync(join(root, 'deploy/launcher.sh'), at('bin/metastore'))
    for (const folder of ['dist', 'runtime/bin', 'runtime/fallback'])
      mkdirSync(at(folder), { recursive: true })
    // Stands in for the dynamic loader, since hiding a library takes root.
    const node = `#!/bin/sh
      case $LD_LIBRARY_PATH in */runtime/fallback) ${lacksLibrary} ;; *) ! ${lacksLibrary} ;; esac || exit 127
      exec '${process.execPath}' "$@"`
    writeFileSync(at('runtime/bin/node'), node, { mode: 0o755 })
    const main = "process.getBuiltinModule('child_process').spawnSync('env', { stdio: 'inherit' })"
    writeFileSync(at('dist/main.js'), main)

    const inherited = execFileSync('/bin/sh', [at('bin/metastore'), 'run'], {
      env,
      encoding: 'utf8',
    })
    expect(inherited).toContain('PWD=')
    expect(inherited.match(/^(LD_|metastore_).*/gm) ?? []).toEqual(
      Object.entries(env).map((pair) => pair.join('=')),
    )
  },
)
