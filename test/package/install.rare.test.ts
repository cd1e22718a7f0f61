import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { expect, inject, test } from 'vitest'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { s3Variables } from '../support/s3-variables.js'
import { commitWorkingTree, installTools } from './artifacts.js'
import { emptyProject, expectServes } from './project.js'
import { projectRoot, userEnvironment } from './user.js'

const tools = installTools(inject('scratch'))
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
  const s3 = { ...s3Variables(`http://127.0.0.1:${await freePort()}`), AWS_MAX_ATTEMPTS: '1' }
  await using project = await emptyProject((path) => ({
    ...s3,
    npm_config_prefix: join(path, 'global'),
  }))
  const globalModules = join(project.path, 'global', 'lib', 'node_modules')
  mkdirSync(globalModules, { recursive: true })
  await project.run(command, ...args)
  await expectServes(project, join(project.path, 'node_modules', '.bin', 'metastore'))
  expect(await project.run('npx', '--offline', 'metastore', '--version')).toContain('etcd Version')
  project.add('programs')
  expect(await project.run('node', 'embed.mjs')).toBe('ok\n')
  // The AWS SDK is not installed by default, and npx finds a global one.
  const useS3 = () =>
    project.run('npx', '--offline', 'metastore', 'snapshot', 'status', 's3://bucket/a.db')
  await expect(useS3()).rejects.toThrow('npm install @aws-sdk/client-s3')
  symlinkSync(join(projectRoot, 'node_modules', '@aws-sdk'), join(globalModules, '@aws-sdk'))
  await expect(useS3()).rejects.toThrow('ECONNREFUSED')
}

async function expectGlobalInstall([command, ...args]: string[]): Promise<void> {
  await using project = await emptyProject(globalFolders)
  await project.run(command, ...args)
  await expectServes(project, join(project.path, 'global', 'bin', 'metastore'))
}

const sources = { tarball: inject('tarball'), gitUrl: commitWorkingTree(inject('scratch')) }

const installs = Object.entries(sources).flatMap(([kind, source]) => {
  const isGit = kind === 'gitUrl'
  const builds = ['classic-level', 'protobufjs', ...(isGit ? [`metastore-server@${source}`] : [])]
  const allow = builds.map((name) => `--allow-build=${name}`)
  const links = isGit ? ['--install-links'] : []
  // The commands are those of docs/guides/install.md.
  const commands: [tool: string, isGlobal: boolean, command: string[]][] = [
    ['npm', false, ['npm', 'install']],
    ['npm', true, ['npm', 'install', '--global', ...links]],
    ['pnpm', false, [pnpm, 'add', ...allow]],
    ['pnpm', true, [pnpm, 'add', '--global', ...allow]],
    ['yarn 1', false, ['node', yarn1, 'add']],
    ['yarn 1', true, ['node', yarn1, 'global', 'add']],
  ]
  return commands.map(([tool, isGlobal, command]) => ({
    tool,
    kind,
    isGlobal,
    command: [...command, source],
  }))
})

// One at a time: each install from git runs a whole build, and two yarn 1 processes corrupt their shared cache.
for (const { tool, kind, isGlobal, command } of installs) {
  const what = isGlobal ? 'the command globally' : 'the command and the library'
  test(`${tool} installs ${what} from a ${kind}`, () =>
    isGlobal ? expectGlobalInstall(command) : expectLocalInstall(command))
}

test("yarn 4 runs the command and the library with Plug'n'Play", async () => {
  await using project = await emptyProject()
  const registry = (await project.run('npm', '--silent', 'config', 'get', 'registry')).trim()
  const settings = `npmRegistryServer: "${registry}"\nenableTelemetry: false\n`
  writeFileSync(join(project.path, '.yarnrc.yml'), settings)
  // ajv-formats runs with our ajv, but yarn also resolves the newest one for it, which may not install.
  const { ajv } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8')).dependencies
  await project.run('npm', 'pkg', 'set', `resolutions.ajv=${ajv}`)
  await project.run('node', yarn4, 'add', `metastore-server@${inject('tarball')}`)
  expect(await project.run('node', yarn4, 'metastore', '--version')).toContain('etcd Version')
  project.add('programs')
  expect(await project.run('node', yarn4, 'node', 'embed.mjs')).toContain('ok\n')
})
