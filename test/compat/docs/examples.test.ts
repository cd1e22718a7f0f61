import { readdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { basename, delimiter, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { codeBlocks, linkPackage, projectRoot, shellCommands } from './manual.js'

/** The first two have their own tests, and the others have no examples to run. */
const guidesNotRun = ['tutorial.md', 'etcd-clients.md', 'concepts.md', 'faq.md', 'web-ui.md']
const guides = (await readdir(join(projectRoot, 'docs/guides')))
  .filter((name) => name.endsWith('.md') && !guidesNotRun.includes(name))
  .map((name) => `docs/guides/${name}`)
const pages = [
  'README.md',
  ...guides,
  'docs/reference/command-line.md',
  'docs/reference/http-api.md',
]
const waitingImport = 'metastore import shop.yaml --prefix shop/settings/ --prune --wait'
/** How each block that cannot run here starts. The README.md in this folder gives the reasons. */
const blocksNotRun = {
  'docs/guides/install.md': [
    'sha256sum -c',
    'sudo systemd-sysusers',
    'npm ci && npm run build:archive',
    'docker build',
    'npm install git+',
  ],
  'docs/guides/configuration.md': ['metastore put edge/nginx.conf', waitingImport],
  'docs/guides/history.md': [
    'metastore history shop/ --since',
    'metastore history shop/prices/',
    'metastore export shop/prices/',
  ],
  'docs/guides/rollouts.md': [waitingImport],
}
/** The first starts the server for every page below; the second is what CI runs. */
const readmeCommands = ['npm ci && npm start', 'npm test']

/** A user's project with the package installed, and a server started by `npm start`. */
async function startProject() {
  const folder = await temporaryFolder('manual')
  await linkPackage(folder.path)
  const [port] = await freePorts(1)
  const address = `127.0.0.1:${port}`
  const server = await StartedProcess.start({
    command: 'npm',
    group: true,
    args: ['start'],
    cwd: projectRoot,
    env: { ETCD_LISTEN_CLIENT_URLS: `http://${address}`, ETCD_DATA_DIR: join(folder.path, 'data') },
    readyText: 'ready to serve client requests',
  })
  return {
    path: folder.path,
    address,
    async [Symbol.asyncDispose]() {
      await server.stop()
      await folder.remove()
    },
  }
}

async function runExample(project, language: string, code: string) {
  const isTest = code.includes("from 'vitest'")
  const file = join(project.path, `example${isTest ? '.test' : ''}.m${language}`)
  await writeFile(file, code)
  const tools = join(projectRoot, 'node_modules', '.bin')
  const runtime = language === 'js' ? process.execPath : join(tools, 'tsx')
  const { code: exitCode, output } = await StartedProcess.run({
    command: isTest ? join(tools, 'vitest') : runtime,
    args: isTest ? ['run', '--root', project.path, basename(file)] : [file],
    cwd: project.path,
    env: { ETCDCTL_ENDPOINTS: project.address },
  })
  expect(exitCode, output).toBe(0)
  if (isTest) expect(output).toMatch(/\d passed/)
  else {
    const expected = [...code.matchAll(/\/\/ => (.*)/g)].map(([, line]) => line)
    expect(output.trimEnd().split('\n')).toEqual(expected.length > 0 ? expected : [''])
  }
}

async function runCommand(project, command: string, expected: string | undefined) {
  if (readmeCommands.includes(command)) return
  if (expected === undefined) throw new Error(`add <!-- expect: … --> after "${command}"`)
  const isStream = / -N | --follow| --watch| --ready /.test(command)
  const script = isStream ? `exec ${command}` : command
  const options = {
    command: 'sh',
    args: ['-c', script],
    group: true,
    cwd: project.path,
    env: {
      ETCDCTL_API: '3',
      PORT: `${(await freePorts(1))[0]}`,
      ETCDCTL_ENDPOINTS: project.address,
      PATH: [join(project.path, 'node_modules', '.bin'), process.env.PATH].join(delimiter),
    },
  }
  if (isStream) {
    await using stream = await StartedProcess.start({ ...options, readyText: expected })
    expect(stream.running).toBe(true)
    return
  }
  const { code, output } = await StartedProcess.run(options)
  expect(output, command).toContain(expected)
  expect(code, output).toBe(0)
}

/** A JSON block is a sample export file. */
async function importExample(project, text: string) {
  await writeFile(join(project.path, 'example.json'), text)
  await runCommand(project, 'metastore import example.json', 'added')
}

describe('the manual', () => {
  test('leaves out no guide that has examples', async () => {
    expect(pages).toContain('docs/guides/client.md')
    expect(await codeBlocks('docs/guides/web-ui.md')).toEqual([])
  })

  test.each(pages)('has examples that work as written in %s', async (page) => {
    const all = await codeBlocks(page)
    const notRun = (blocksNotRun[page] ?? []).map((start) =>
      all.find(({ code }) => code.startsWith(start)),
    )
    expect(notRun).not.toContain(undefined)
    const blocks = all.filter((block) => !notRun.includes(block))
    expect(blocks.length).toBeGreaterThan(0)
    await using project = await startProject()
    // The README's commands are for a clone.
    if (page === 'README.md') await symlink(join(projectRoot, 'dist'), join(project.path, 'dist'))
    for (const block of blocks) {
      const code = block.code.replace(/(localhost|127\.0\.0\.1):2379/g, project.address)
      const fileName = /^# ([\w.-]+\.\w+)\n/.exec(code)?.[1]
      if (fileName !== undefined) await writeFile(join(project.path, fileName), code)
      else if (/^[jt]s$/.test(block.language)) await runExample(project, block.language, code)
      else if (block.language === 'json') await importExample(project, code)
      else {
        for (const { command, expected } of shellCommands(code, block.outputs)) {
          await runCommand(project, command, expected)
        }
      }
    }
  })

  test('links to a work queue that runs as written', async () => {
    await using project = await startProject()
    const code = await readFile(join(projectRoot, 'examples/work-queue.ts'), 'utf8')
    await runExample(project, 'ts', code)
  })

  test.each(['README.md', ...guides])(
    'shows JavaScript before any TypeScript in %s',
    async (page) => {
      const first = (await codeBlocks(page)).find(({ language }) => /^[jt]s$/.test(language))
      expect(first?.language).not.toBe('ts')
    },
  )

  test('starts the README with the commands to install, run and test', async () => {
    const blocks = (await codeBlocks('README.md')).slice(0, 2)
    expect(blocks.map(({ code }) => code.trimEnd())).toEqual(readmeCommands)
  })
})

test('npm run cluster starts three members whose topic survives the loss of one', async () => {
  await using cluster = await StartedProcess.start({
    command: 'npm',
    group: true,
    args: ['run', 'cluster'],
    cwd: projectRoot,
    stdin: 'pipe',
    readyText: 'etcdctl --endpoints=',
  })
  const env = { ETCDCTL_ENDPOINTS: /--endpoints=(\S+)/.exec(cluster.output)?.[1] ?? '' }
  const topic = async (...args: string[]) => {
    const command = join(projectRoot, 'dist', 'main.js')
    const { code, output } = await StartedProcess.run({ command, args: ['topic', ...args], env })
    expect(code, output).toBe(0)
    return output
  }
  await topic('create', 'orders', '--partitions', '3', '--replicas', '3')
  await topic('append', 'orders', 'first record', 'second record')
  cluster.write('k\n')
  await waitFor('a member is killed', () => cluster.output.includes('SIGKILL'))
  expect(await topic('read', 'orders')).toBe('first record\nsecond record\n')
  await topic('delete', 'orders')
  cluster.write('q\n')
  expect(await cluster.ended).toMatchObject({ code: 0 })
})
