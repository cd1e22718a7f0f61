import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { getLibFiles, ts } from '@ts-morph/common'
import { build } from 'esbuild'
import { afterAll, beforeAll, expect, inject, test } from 'vitest'
import { installTools } from './artifacts.js'
import { emptyProject, type Project, startCommand } from './project.js'
import { runtimeBin } from './user.js'

const tools = installTools(inject('scratch'))
let project: Project

beforeAll(async () => {
  project = await emptyProject()
  const others = ['@types/node@26', 'jest@30', 'jest-environment-jsdom@30', 'vitest@5', 'pino@10']
  await project.run('npm', 'install', '--prefer-offline', inject('tarball'), ...others)
  project.add('programs')
  project.add('runners')
})

afterAll(() => project.remove())

test('publint reports nothing', async () => {
  const publint = join(tools, '.bin', 'publint')
  expect(await project.run(publint, '--strict', inject('tarball'))).toContain('All good!')
})

test('arethetypeswrong reports nothing', async () => {
  const attw = join(tools, '.bin', 'attw')
  // `main` is the command, which programs resolve in order to spawn it. It has no types.
  const args = [inject('tarball'), '--exclude-entrypoints', 'main']
  expect(await project.run(attw, ...args)).toContain('No problems found')
})

test('import and require return the same classes', async () => {
  expect(await project.run('node', 'same-classes.mjs')).toBe('ok\n')
  expect(await project.run('node', 'embed.mjs')).toBe('ok\n')
})

test('every library loads, and encryption works', async () => {
  expect(await project.run('node', 'libraries.cjs')).toBe('ok\n')
  const command = 'node_modules/.bin/metastore'
  const metastore = (...args: string[]) => project.run(command, ...args)
  const [file, key] = ['snapshot.db', '--backup-key-file=cluster/a/backup.key']
  await metastore('init', 'a=localhost', '--dir', 'cluster', '--backup-url', '/backups')
  await using server = await startCommand(project, command)
  await metastore('snapshot', 'save', file, key, '--endpoints', server.url)
  expect(readFileSync(join(project.path, file), 'latin1')).toMatch(/^age-encryption/)
  expect(await metastore('snapshot', 'status', file, key)).toContain('checksum: valid')
})

test.each([
  ['bun', []],
  ['deno', ['run', ...['read', 'write', 'net', 'env', 'sys', 'ffi'].map((to) => `--allow-${to}`)]],
])('the library works under %s', async (name, args) => {
  expect(await project.run(join(runtimeBin(name), name), ...args, 'embed.mjs')).toBe('ok\n')
  expect(await project.run(join(runtimeBin(name), name), ...args, 'lock.mjs')).toBe('ok\n')
})

test('the client entry loads no dependencies', async () => {
  const code = `require('metastore-server/client'); console.log(Object.keys(require.cache).join('\\n'))`
  const loaded = (await project.run('node', '-e', code)).trim().split('\n')
  expect(loaded.filter((path) => !path.includes('/metastore-server/dist/'))).toEqual([])
})

test.each([
  ['metastore-server/client', 'cjs', 'app.cjs'],
  ['metastore-server/client', 'esm', 'app.mjs'],
  ['metastore-server', 'cjs', 'app.cjs'],
  ['metastore-server', 'esm', 'app.mjs'],
] as const)('connect from %s bundles into one %s file', async (entry, format, name) => {
  await using elsewhere = await emptyProject()
  const source = readFileSync(join(project.path, 'connect.mjs'), 'utf8')
  const contents = source.replace('metastore-server/client', entry)
  const outfile = join(elsewhere.path, name)
  const stdin = { contents, resolveDir: project.path }
  const { warnings } = await build({ stdin, outfile, format, bundle: true, platform: 'node' })
  expect(warnings).toEqual([])
  expect(readFileSync(outfile, 'utf8').includes('classic-level')).toBe(false)
  await using server = await startCommand(project, 'node_modules/.bin/metastore')
  expect(await elsewhere.run('node', name, server.url)).toBe('hello\n')
})

test('works in Jest, with the node and jsdom environments and fake timers', async () => {
  const output = await project.run('npx', 'jest', '--config', 'jest/jest.config.cjs', '--runInBand')
  expect(output).toMatch(/Test Suites: +8 passed, 8 total/)
})

test('works in Jest 29, whose jsdom environment lacks more of the web APIs', async () => {
  await using older = await emptyProject()
  const jest = ['jest@29', 'jest-environment-jsdom@29']
  await older.run('npm', 'install', '--prefer-offline', inject('tarball'), ...jest)
  older.add('runners')
  const output = await older.run('npx', 'jest', '--config', 'jest/jest.config.cjs', '--runInBand')
  expect(output).toMatch(/Test Suites: +8 passed, 8 total/)
})

test('works in Vitest, with fake timers', async () => {
  expect(await project.run('npx', 'vitest', 'run', '--root', 'vitest')).toMatch(/Tests +\d+ passed/)
})

test.each(['module', 'commonjs'])('a TypeScript program (%s) compiles and runs', async (kind) => {
  project.add(kind, kind)
  expect(compile(join(project.path, kind))).toEqual([])
  expect(await project.run('node', join(kind, 'out', 'program.js'))).toBe(
    'hello\nconfiguration-invalid function\n',
  )
})

/**
 * Compiles a project as tsc does and returns the errors. The project's own tsc no longer supports
 * `node10`.
 */
function compile(path: string): string[] {
  const libraries = join(project.path, 'lib')
  mkdirSync(libraries, { recursive: true })
  for (const { fileName, text } of getLibFiles()) writeFileSync(join(libraries, fileName), text)
  const { config } = ts.readConfigFile(join(path, 'tsconfig.json'), ts.sys.readFile)
  const { fileNames, options } = ts.parseJsonConfigFileContent(config, ts.sys, path)
  const host = ts.createCompilerHost(options)
  host.getDefaultLibLocation = () => libraries
  host.getDefaultLibFileName = () => join(libraries, ts.getDefaultLibFileName(options))
  const program = ts.createProgram(fileNames, options, host)
  const { diagnostics } = program.emit()
  return [...ts.getPreEmitDiagnostics(program), ...diagnostics].map(({ file, messageText }) => {
    return `${file?.fileName}: ${ts.flattenDiagnosticMessageText(messageText, '\n')}`
  })
}
