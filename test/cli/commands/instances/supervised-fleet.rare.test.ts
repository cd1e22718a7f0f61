// Four real instances run the guide's command under a supervisor, which restarts them when they
// exit and stops them when they do not answer. Three must answer, unless one is lost.

import { readFileSync, writeFileSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { expect, test } from 'vitest'
import { connect } from '../../../../src/client.js'
import { freePorts } from '../../../../src/embed/testing/free-ports.js'
import { codeBlocks, linkPackage } from '../../../compat/docs/manual.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { StartedProcess } from '../../../support/started-process.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'

/** Shorter than `--ready-timeout`. */
const livenessMs = 15_000
const timeoutMs = 300_000

const program = `
const { MODE, PASSWORD, PORT } = process.env
require('node:fs').appendFileSync('../starts', process.pid + ' ' + MODE + '\\n')
if (MODE === 'crash') process.exit(1)
if (MODE === 'late') setTimeout(() => process.exit(1), 4000)
const server = require('node:http').createServer((_, response) => response.end(MODE + ' ' + PASSWORD))
setTimeout(() => server.listen(PORT, '127.0.0.1'), MODE === 'hang' ? 1e9 : 1000)
`

async function startFleet() {
  const blocks = (await codeBlocks('docs/guides/configuration.md')).map(({ code }) => code.trim())
  const guide = (start) => blocks.find((code) => code.startsWith(start))
  const command = guide('metastore run')
    .replace('--schema', '--prefix shop/secrets/ --schema')
    .replace('--min-ready 10s', '--min-ready 2s --bake-time 8s')
    .replace('python3 shop.py', `${process.execPath} ../shop.cjs`)
  const folder = await temporaryFolder('fleet')
  await linkPackage(folder.path)
  writeFileSync(join(folder.path, 'shop.cjs'), program)
  const server = await createMetastore()
  const env = { ETCDCTL_ENDPOINTS: server.endpoints[0] }
  const client = connect(server.endpoints[0])
  const deploy = async (mode) => {
    const settings = JSON.stringify({ db: { host: 'db', port: 1 }, discount: 5, mode })
    expect((await runLine('import - --prefix shop/settings/', env, settings)).code).toBe(0)
  }
  await deploy('one')
  await client.put('shop/secrets/password', '"old"')

  const ports = await freePorts(5)
  const pods = []
  let isClosed = false
  const launch = async (pod) => {
    const PATH = [join(folder.path, 'node_modules', '.bin'), process.env.PATH].join(delimiter)
    pod.answeredAt = undefined
    pod.process = await StartedProcess.start({
      command: 'sh',
      args: ['-c', `exec ${command}`],
      cwd: pod.cwd,
      env: { ...env, PATH, PORT: `${pod.port}` },
      group: true,
      readyText: '',
    })
    pod.answeredAt = performance.now()
    void pod.process.ended.then(() => isClosed || launch(pod))
  }
  const addPod = async () => {
    const port = ports[pods.length]
    const pod = { port, cwd: join(folder.path, `${port}`) }
    await mkdir(pod.cwd)
    writeFileSync(join(pod.cwd, 'shop.schema.yaml'), guide('# shop.schema.yaml'))
    pods.push(pod)
    await launch(pod)
  }
  const answers = () => Promise.all(pods.map(({ port }) => ask(port)))
  const wait = () => runLine('instances shop/instances/ --wait --expect 4', env)
  for (let count = 0; count < 4; count++) await addPod()
  const passes = async () => {
    const { code, out, err } = await wait()
    expect(code, out + err).toBe(0)
  }
  await passes()

  let fewest = 4
  const probes = waitFor(
    'the end of the test',
    async () => {
      const now = await answers()
      fewest = Math.min(fewest, now.slice(0, 4).filter(Boolean).length)
      for (const [at, pod] of pods.entries()) {
        if (now[at]) pod.answeredAt = performance.now()
        if (!(performance.now() - pod.answeredAt > livenessMs)) continue
        pod.answeredAt = undefined
        void pod.process.stop()
      }
      return isClosed
    },
    timeoutMs,
  )
  const starts = (mode) =>
    readFileSync(join(folder.path, 'starts'), 'utf8')
      .split('\n')
      .filter((line) => line.endsWith(` ${mode}`))
      .map((line) => Number.parseInt(line, 10))
  return {
    client,
    deploy,
    wait,
    passes,
    addPod,
    answers,
    starts,
    fewest: () => fewest,
    allAnswer: (text) =>
      waitFor(text, async () => (await answers()).every((each) => each === text), 90_000),
    /** Runs the command that follows a label in the output, and confirms it. */
    async follow({ out }, label) {
      const line = new RegExp(`^${label}: metastore (.*)$`, 'm').exec(out)?.[1]
      expect(line, out).toBeDefined()
      expect(await runLine(line, env, 'y\n', true)).toMatchObject({ code: 0 })
    },
    async [Symbol.asyncDispose]() {
      isClosed = true
      await probes
      await Promise.all(pods.map(({ process }) => process.kill()))
      await client.close()
      await server[Symbol.asyncDispose]()
      await folder.remove()
    },
  }
}

function ask(port) {
  return fetch(`http://127.0.0.1:${port}/health`)
    .then((response) => response.text())
    .catch(() => undefined)
}

const rows = {
  async 'a value hangs the start, and the liveness probe acts first'(fleet) {
    await fleet.deploy('hang')
    expect(await fleet.wait()).toMatchObject({ code: 1, out: expect.stringContaining('rejected') })
    await fleet.allAnswer('one old')
    expect(fleet.starts('hang')).toHaveLength(2)
  },

  async 'the program exits after 4 s'(fleet) {
    await fleet.deploy('late')
    const failed = await fleet.wait()
    await fleet.allAnswer('one old')
    await fleet.follow(failed, 'To undo')
    expect([failed.code, (await fleet.wait()).code]).toEqual([1, 0])
    expect(fleet.starts('late')).toHaveLength(1)
  },

  async 'a new pod starts while a change is rejected'(fleet) {
    await fleet.deploy('crash')
    expect((await fleet.wait()).code).toBe(1)
    await fleet.addPod()
    await fleet.allAnswer('one old')
    expect(fleet.starts('crash')).toHaveLength(1)
  },

  async 'a password is rotated, and then a bad setting deployed'(fleet) {
    await fleet.client.put('shop/secrets/password', '"new"')
    await fleet.passes()
    await fleet.deploy('crash')
    await fleet.follow(await fleet.wait(), 'To undo')
    await fleet.passes()
    expect(await fleet.answers()).toEqual(Array(4).fill('one new'))
  },

  async 'the first instance is killed once during a good change'(fleet) {
    await fleet.deploy('two')
    await waitFor('the trial', () => fleet.starts('two').length > 0)
    process.kill(fleet.starts('two')[0], 'SIGKILL')
    await fleet.follow(await fleet.wait(), 'If they are not at fault')
    await fleet.passes()
    expect(await fleet.answers()).toEqual(Array(4).fill('two old'))
  },
}

// The rows mostly wait, so they share the time.
test.concurrent.for(Object.entries(rows))(
  'most instances answer while %s',
  { timeout: timeoutMs },
  async ([, row]) => {
    await using fleet = await startFleet()
    await row(fleet)
    expect(fleet.fewest()).toBeGreaterThanOrEqual(3)
  },
)
