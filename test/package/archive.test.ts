import { execFileSync, spawnSync } from 'node:child_process'
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { s3Variables } from '../support/s3-variables.js'
import { StartedProcess } from '../support/started-process.js'
import { commandsToProduction, followProductionPage } from './production-page.js'
import { emptyProject, type Project } from './project.js'
import { projectRoot, runtimeBin } from './user.js'

const { version } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'))
const platform = `${process.platform}-${process.arch}`
const name = `metastore-${version}-${platform}`

let project: Project
let unpacked: string
let etcd: string

beforeAll(async () => {
  project = await emptyProject()
  // The build rejects a Node that needs a distribution's libraries, or that has lost its license.
  const isPortable =
    !process.config.variables.node_shared_openssl &&
    existsSync(join(process.execPath, '../../LICENSE'))
  const node = isPortable ? process.execPath : join(runtimeBin('node'), 'node')
  execFileSync(node, ['--import', 'tsx', 'scripts/release-bundle.ts', project.path], {
    cwd: projectRoot,
  })

  const at = (...path: string[]) => join(realpathSync(project.path), ...path)
  for (const folder of ['my apps', 'usr/local/bin', 'links']) {
    mkdirSync(at(folder), { recursive: true })
  }
  await project.run('tar', '-xzf', `${name}.tar.gz`, '-C', 'my apps')
  unpacked = at('my apps', name)
  // Two relative links, reached through a linked folder of another depth.
  symlinkSync(`../my apps/${name}/bin/metastore`, at('links/metastore'))
  symlinkSync('../../../links/metastore', at('usr/local/bin/etcd'))
  symlinkSync('usr/local/bin', at('bin'))
  etcd = at('bin/etcd')
})

afterAll(() => project.remove())

const run = (command: string, args: string[], env = {}) =>
  spawnSync(command, args, { cwd: project.path, env, encoding: 'utf8' })

test('the checksum matches', async () => {
  expect(await project.run('sha256sum', '-c', `${name}.tar.gz.sha256`)).toContain(': OK')
})

test('the archive has licenses, and no development tools or foreign binaries', async () => {
  const files = (await project.run('find', unpacked, '-type', 'f', '-printf', '%P\n')).split('\n')
  expect(files).toEqual(expect.arrayContaining(['LICENSE', 'deploy/systemd/metastore.service']))
  const monitoring = ['prometheus.yml', 'alerts.yml', 'grafana-dashboard.json']
  expect(files).toEqual(expect.arrayContaining(monitoring.map((file) => `deploy/${file}`)))
  expect(files).toContainEqual(expect.stringMatching(/^runtime\/(licenses\/nodejs\/)?LICENSE$/))
  expect(readFileSync(join(unpacked, 'THIRD-PARTY.md'), 'utf8')).toContain('leveldb-1.20/LICENSE')
  expect(files.filter((file) => /^node_modules\/(@?typescript|vitest)\//.test(file))).toEqual([])
  const binaries = files.filter((file) => file.includes('/prebuilds/'))
  expect(binaries.map((file) => basename(join(file, '..')))).toEqual([platform, platform])
})

test('a link named etcd becomes the server, with an empty environment', async () => {
  const url = `http://127.0.0.1:${await freePort()}`
  await using server = await StartedProcess.start({
    command: 'env',
    args: ['-i', etcd, '--listen-client-urls', url, '--data-dir', 'my data'],
    cwd: project.path,
    readyText: 'ready to serve client requests',
  })
  expect(readlinkSync(`/proc/${server.pid}/exe`)).toBe(join(unpacked, 'runtime/bin/node'))
  expect(run(etcd, ['put', 'key', 'a  "b" *', '--endpoints', url]).stdout).toBe('OK\n')
  const etcdctl = (...args: string[]) => project.run('etcdctl', '--endpoints', url, ...args)
  expect(await etcdctl('get', 'key')).toBe('key\na  "b" *\n')
  // These use a worker thread, or load libraries and files on first use.
  expect(await etcdctl('user', 'add', 'alice:secret')).toContain('created')
  expect(await (await fetch(`${url}/metrics`)).text()).toContain('etcd_server_has_leader 1')
  expect(await (await fetch(url)).text()).toContain('<title>')
  expect(run(join(unpacked, 'bin/metastore'), ['healthcheck']).status).toBe(0)
  expect(await server.stop()).toEqual({ code: 0, signal: null })
  expect(server.output).not.toMatch(/Warning:/)
  const written = await project.run('find', unpacked, '-newer', 'bin')
  expect(written).toBe('')
})

test.each(['one machine', 'three machines'] as const)(
  '"Go to production" takes at most ten commands on %s',
  async (path) => {
    const commands = await commandsToProduction(path)
    expect(commands.at(0)).toMatch(/^metastore init /)
    expect(commands.at(-1)).toMatch(/metastore put /)
    expect(commands.length).toBeLessThanOrEqual(10)
  },
)

test('"Go to production" works as written, without root and with only the archive', async () => {
  chmodSync(project.path, 0o755)
  await followProductionPage(unpacked)
})

test('the archive has the AWS SDK', async () => {
  const env = { ...s3Variables(`http://127.0.0.1:${await freePort()}`), AWS_MAX_ATTEMPTS: '1' }
  expect(run(etcd, ['snapshot', 'status', 's3://bucket/a.db'], env).stderr).toContain(
    'ECONNREFUSED',
  )
})

test('the launcher needs no PATH, and passes on NODE_OPTIONS and the exit code', () => {
  const env = { PATH: '/nowhere', NODE_OPTIONS: '--import=data:text/javascript,console.log(42)' }
  expect(run('bin/etcd', ['--no-such-flag'], env)).toMatchObject({ status: 2, stdout: '42\n' })
})

test.each([
  { options: '', isLimited: true },
  { options: '--v8-pool-size=4', isLimited: false },
  { options: '--v8_pool_size 4', isLimited: false },
])("the launcher limits V8's pool unless NODE_OPTIONS does: $options", ({ options, isLimited }) => {
  const NODE_OPTIONS = `${options} --import=data:text/javascript,console.log(process.execArgv)`
  const { status, stdout } = run(etcd, ['--version'], { NODE_OPTIONS })
  expect(status).toBe(0)
  expect(stdout.includes('--v8-pool-size=1')).toBe(isLimited)
})

test.each([
  { file: 'memory.max', limit: 2 ** 29, options: '', isSized: true },
  { file: 'memory/memory.limit_in_bytes', limit: 499_998_720, options: '', isSized: true },
  { file: 'memory.max', limit: 2 ** 29, options: '--max-old-space-size=300', isSized: false },
  { file: 'memory.max', limit: 2 ** 28, options: '', isSized: false },
  { file: 'memory.max', limit: 2 ** 30, options: '', isSized: false },
  { file: 'memory.max', limit: 'max', options: '', isSized: false },
  {
    file: 'memory/memory.limit_in_bytes',
    limit: '9223372036854771712',
    options: '',
    isSized: false,
  },
  { file: 'another-file', limit: 2 ** 29, options: '', isSized: false },
])(
  'the launcher sizes the heap only in a small container: $file, $limit, $options',
  ({ file, limit, options, isSized }) => {
    const root = mkdtempSync(join(project.path, 'container-'))
    const write = (path: string, text: string) => {
      mkdirSync(dirname(join(root, path)), { recursive: true })
      writeFileSync(join(root, path), text, { mode: 0o755 })
    }
    write(file, `${limit}\n`)
    write('bin/metastore', readFileSync(etcd, 'utf8').replaceAll('/sys/fs/cgroup', `'${root}'`))
    write('dist/main.js', 'console.log(process.execArgv.join())')
    symlinkSync(join(unpacked, 'runtime'), join(root, 'runtime'))
    expect(run(join(root, 'bin/metastore'), [], { NODE_OPTIONS: options })).toMatchObject({
      stdout: `${isSized ? '--max-semi-space-size=8,--max-old-space-size=259,' : ''}--v8-pool-size=1\n`,
      stderr: '',
    })
  },
)

test('a copy of the launcher says what is missing', () => {
  cpSync(join(unpacked, 'bin/metastore'), join(project.path, 'links/copy'))
  const { status, stderr } = run('links/copy', [])
  expect(status).toBe(1)
  expect(stderr).toContain('link to bin/metastore instead of copying it')
})
