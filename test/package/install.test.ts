import { writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { describe, expect, inject, test } from 'vitest'
import { emptyProject, expectServesOnEveryNode } from './project.js'
import { userEnvironment } from './user.js'

const tools = inject('tools')
const pnpm = join(tools, '.bin', 'pnpm')
const yarn1 = join(tools, 'yarn', 'bin', 'yarn.js')
const yarn4 = join(tools, '@yarnpkg', 'cli-dist', 'bin', 'yarn.js')

/** Keeps global installs inside the project's folder. */
const globalFolders = (path: string) => ({
  npm_config_prefix: join(path, 'global'),
  PNPM_HOME: join(path, 'global'),
  YARN_GLOBAL_FOLDER: join(path, 'global', 'yarn'),
  PATH: `${userEnvironment().PATH}${delimiter}${join(path, 'global', 'bin')}`,
})

async function expectLocalInstall([command, ...args]: string[]): Promise<void> {
  await using project = await emptyProject()
  await project.run(command, ...args)
  await expectServesOnEveryNode(project, join(project.path, 'node_modules', '.bin', 'metastore'))
  expect(await project.run('npx', '--offline', 'metastore', '--version')).toContain('etcd Version')
  project.add('programs')
  expect(await project.run('node', 'embed.mjs')).toBe('ok\n')
}

async function expectGlobalInstall([command, ...args]: string[]): Promise<void> {
  await using project = await emptyProject(globalFolders)
  await project.run(command, ...args)
  await expectServesOnEveryNode(project, join(project.path, 'global', 'bin', 'metastore'))
}

const kinds = ['tarball', 'gitUrl'] as const

// The commands are those of docs/install.md.
describe.concurrent('yarn 1', () => {
  // Two yarn 1 processes corrupt each other's entries in the cache that they share.
  const inTurn = { concurrent: false }

  test.each(kinds)('installs the command and the library from a %s', inTurn, (kind) =>
    expectLocalInstall(['node', yarn1, 'add', inject(kind)]),
  )

  test.each(kinds)('installs the command globally from a %s', inTurn, (kind) =>
    expectGlobalInstall(['node', yarn1, 'global', 'add', inject(kind)]),
  )
})

describe.concurrent.each(kinds)('from a %s', (kind) => {
  const source = inject(kind)
  const isGit = kind === 'gitUrl'
  const builds = ['classic-level', 'protobufjs', ...(isGit ? [`metastore-server@${source}`] : [])]
  const allow = builds.map((name) => `--allow-build=${name}`)

  test.each([
    ['npm', ['npm', 'install', source]],
    ['pnpm', [pnpm, 'add', ...allow, source]],
  ])('%s installs the command and the library', (_, command) => expectLocalInstall(command))

  test.each([
    ['npm', ['npm', 'install', '--global', ...(isGit ? ['--install-links'] : []), source]],
    ['pnpm', [pnpm, 'add', '--global', ...allow, source]],
  ])('%s installs the command globally', (_, command) => expectGlobalInstall(command))
})

test("yarn 4 runs the command and the library with Plug'n'Play", async () => {
  await using project = await emptyProject()
  const registry = (await project.run('npm', '--silent', 'config', 'get', 'registry')).trim()
  const settings = `npmRegistryServer: "${registry}"\nenableTelemetry: false\n`
  writeFileSync(join(project.path, '.yarnrc.yml'), settings)
  await project.run('node', yarn4, 'add', `metastore-server@${inject('tarball')}`)
  expect(await project.run('node', yarn4, 'metastore', '--version')).toContain('etcd Version')
  project.add('programs')
  expect(await project.run('node', yarn4, 'node', 'embed.mjs')).toContain('ok\n')
})
