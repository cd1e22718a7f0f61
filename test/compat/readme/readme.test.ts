import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { freePorts } from '../../../src/testing/free-ports.js'
import { StartedProcess } from '../../support/started-process.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'

const projectRoot = join(import.meta.dirname, '..', '..', '..')
const readme = await readFile(join(projectRoot, 'README.md'), 'utf8')

/** The blocks of one language, in the order of the page. */
function blocksOf(language: string): string[] {
  return [...readme.matchAll(/^```(\w+)\n(.*?)^```/gms)].flatMap(([, found, text]) =>
    found === language && text !== undefined ? [text] : [],
  )
}

const examples = blocksOf('ts')
const commands = blocksOf('sh').flatMap((block) =>
  block.replaceAll('\\\n', '').trimEnd().split('\n'),
)

/** A project of somebody who has installed the package. */
let project: TemporaryFolder

beforeAll(async () => {
  project = await temporaryFolder('readme')
  const modules = join(project.path, 'node_modules')
  await mkdir(modules)
  await symlink(projectRoot, join(modules, 'metastore-server'))
  await symlink(join(projectRoot, 'node_modules', 'vitest'), join(modules, 'vitest'))
})

afterAll(() => project.remove())

describe('the examples of the README', () => {
  test.each(examples.filter((text) => text.includes("from 'vitest'")))(
    'pass as tests: %s',
    async (text) => {
      await writeFile(join(project.path, 'example.test.ts'), text)
      const { code, output } = await StartedProcess.run({
        command: join(projectRoot, 'node_modules', '.bin', 'vitest'),
        args: ['run', '--root', project.path],
      })
      expect(output).toContain('1 passed')
      expect(code, output).toBe(0)
    },
  )

  test.each(examples.filter((text) => !text.includes("from 'vitest'")))(
    'print what their comments say: %s',
    async (text) => {
      const promised = [...text.matchAll(/console\.log\(.*\) \/\/ ([^;\n]*)/g)].map(
        ([, said]) => said,
      )
      expect(promised.length).toBeGreaterThan(0)
      await writeFile(join(project.path, 'example.mts'), text)
      const { code, output } = await StartedProcess.run({
        command: join(projectRoot, 'node_modules', '.bin', 'tsx'),
        args: [join(project.path, 'example.mts')],
      })
      expect(output.trimEnd().split('\n')).toEqual(promised)
      expect(code).toBe(0)
    },
  )
})

describe('the commands of the README', () => {
  test('npm start serves what the commands of etcdctl and curl ask', async () => {
    expect(commands).toContain('npm ci && npm start')
    const [port] = await freePorts(1)
    const endpoint = `http://127.0.0.1:${port}`
    await using server = await StartedProcess.start({
      command: 'npm',
      args: ['start'],
      cwd: projectRoot,
      env: { ETCD_LISTEN_CLIENT_URLS: endpoint, ETCD_DATA_DIR: join(project.path, 'data') },
      readyText: 'ready to serve client requests',
    })
    const outputs: string[] = []
    for (const command of commands.filter((each) => each.startsWith('etcdctl '))) {
      const [program = '', ...args] = command.split(' ')
      const env = { ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: endpoint }
      outputs.push((await StartedProcess.run({ command: program, args, env })).output)
    }
    expect(outputs).toEqual(['OK\n', 'greeting\nhello\n'])
    const answers: string[] = []
    for (const command of commands.filter((each) => each.startsWith('curl '))) {
      const text = command.replace('curl', 'curl -s').replace('localhost:2379', endpoint)
      answers.push((await StartedProcess.run({ command: 'sh', args: ['-c', text] })).output)
    }
    expect(answers).toEqual([
      expect.stringContaining('"revision":"3"'),
      expect.stringContaining('"key":"greeting"'),
      expect.stringContaining('"health":"true"'),
    ])
    await server.stop()
    expect(server.output).toContain('"msg":"closed"')
  })

  test('the member of three machines starts, with two others like it', async () => {
    const command = commands.find((each) => each.startsWith('metastore --name a '))
    expect(command).toBeDefined()
    // Every address of 127.0.0.0/8 is this machine's, and nobody else listens on these.
    const onLoopback = command?.replaceAll('10.0.0.', '127.38.24.').split(/\s+/).slice(1) ?? []
    const members = ['a', 'b', 'c'].map((name, index) =>
      StartedProcess.start({
        command: join(projectRoot, 'dist', 'main.js'),
        args: onLoopback.map((word, at) => {
          if (word === 'a') return name
          const isOwnUrl = onLoopback[at - 1]?.endsWith('-urls')
          return isOwnUrl ? word.replace('127.38.24.1', `127.38.24.${index + 1}`) : word
        }),
        cwd: project.path,
        readyText: 'ready to serve client requests',
      }),
    )
    const started = await Promise.all(members)
    await Promise.all(started.map((member) => member.stop()))
  })

  test('npm run cluster starts three members, whose topic outlives one of them', async () => {
    expect(commands).toContain('npm run cluster')
    await using cluster = await StartedProcess.start({
      ...{ command: 'npm', args: ['run', 'cluster'], cwd: projectRoot, stdin: 'pipe' },
      readyText: 'etcdctl --endpoints=',
    })
    const env = { ETCDCTL_ENDPOINTS: /--endpoints=(\S+)/.exec(cluster.output)?.[1] ?? '' }
    const run = async (verb: string) => {
      const command =
        commands.find((each) => each.startsWith(`npx metastore topic ${verb} `)) ?? 'false'
      const args = ['-c', command.replace('npx metastore', 'dist/main.js')]
      const { code, output } = await StartedProcess.run({
        command: 'sh',
        args,
        env,
        cwd: projectRoot,
      })
      expect(code, output).toBe(0)
      return output
    }
    expect(await run('create')).toContain('orders: 3 partitions, replication factor 3')
    expect(await run('append')).toBe('partition 0, offset 0 to 1\n')
    cluster.write('k\n')
    await waitFor('a member is killed', () => cluster.output.includes('ended: SIGKILL'))
    expect(await run('read')).toBe('first record\nsecond record\n')
    expect(await run('delete')).toContain('deleted topic orders with 3 partitions')
    cluster.write('q\n')
    expect(await cluster.ended).toMatchObject({ code: 0 })
  })
})

test('the README is short', () => {
  expect(Buffer.byteLength(readme)).toBeLessThan(10_000)
})
