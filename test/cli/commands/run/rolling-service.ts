import { spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { readFileSync } from 'node:fs'
import { expect, onTestFinished } from 'vitest'
import { runCommand } from '../../../../src/cli/command.js'
import { connect } from '../../../../src/client.js'
import { freePorts } from '../../../../src/embed/testing/free-ports.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'

const program = `
const { MODE, PORT } = process.env
if (MODE === 'crash') process.exit(3)
if (MODE === 'hang') setInterval(() => {}, 1000)
else require('node:http').createServer((_, response) => response.end(MODE)).listen(PORT, '127.0.0.1')
`

/** Runs a command in this process, or with the `main.js` of another build. */
function launch(words: string[], variables: object, main?: string) {
  const env = { PATH: process.env.PATH, ...variables }
  let output = ''
  const sink = { write: (text) => (output += text), on: () => {} }
  const argv = ['node', 'metastore', ...words]
  const fake = Object.assign(new EventEmitter(), { argv, env, stdout: sink, stderr: sink })
  const spawned = async (): Promise<number> => {
    const child = spawn(process.execPath, [main, ...words], { env })
    for (const stream of [child.stdout, child.stderr]) stream.on('data', sink.write)
    fake.on('SIGTERM', () => child.kill())
    return (await once(child, 'close'))[0]
  }
  const ended = main === undefined ? runCommand(fake) : spawned()
  const stop = () => {
    fake.emit('SIGTERM')
    return ended
  }
  return { ended, stop, output: () => output }
}

/** Four places for an HTTP program under `run`, which answers with the value of `web/mode`. */
export async function openWebFleet(endpoint: string) {
  const folder = await temporaryFolder('rolling')
  const client = connect(endpoint)
  const ports = await freePorts(4)
  const runs: ReturnType<typeof launch>[] = []
  const stop = () => Promise.all(runs.map((each) => each.stop()))
  onTestFinished(async () => {
    await stop()
    await client.close()
    await folder.remove()
  })
  const ask = (port: number) =>
    fetch(`http://127.0.0.1:${port}`)
      .then((response) => response.text())
      .catch(() => undefined)
  const answers = () => Promise.all(ports.map(ask))
  await client.put('web/mode', 'one')
  return {
    client,
    answers,
    stop,
    logs: () => runs.map(({ output }) => output()),
    caches: () => ports.map((port) => readFileSync(`${folder.path}/${port}`, 'utf8')),
    allServe: (mode: string) =>
      waitFor(mode, async () => (await answers()).every((each) => each === mode), 60_000),
    /** Replaces the instance in a place, and resolves once its program answers. */
    async start(at: number, main?: string): Promise<void> {
      await runs[at]?.stop()
      const flags = 'run --prefix web/ --report live/ --on-change rolling --ready-timeout 5s'
      const words = [...flags.split(' '), '--cache-file', `${folder.path}/${ports[at]}`]
      words.push('--bake-time', '1s')
      words.push('--ready', 'bash -c ": </dev/tcp/127.0.0.1/$PORT"')
      words.push('--', process.execPath, '-e', program)
      runs[at] = launch(words, { ETCDCTL_ENDPOINTS: endpoint, PORT: `${ports[at]}` }, main)
      await waitFor('the program', async () => (await ask(ports[at])) !== undefined)
    },
    async instances(flags: string, main?: string) {
      const words = `instances live/ ${flags}`.split(' ')
      const job = launch(words, { ETCDCTL_ENDPOINTS: endpoint }, main)
      return { code: await job.ended, output: job.output() }
    },
    /** Resolves with the fewest programs that answered during `work`. */
    async fewestDuring(work: () => Promise<void>): Promise<number> {
      let [fewest, isDone] = [ports.length, false]
      const count = async () => {
        fewest = Math.min(fewest, (await answers()).filter(Boolean).length)
        return isDone
      }
      const requests = waitFor('the deploys', count, 120_000)
      await work().finally(() => {
        isDone = true
        return requests
      })
      return fewest
    },
  }
}

/** Deploys good and bad changes to four HTTP programs, with requests throughout. */
export async function expectSafeDeploys(endpoint: string): Promise<void> {
  const fleet = await openWebFleet(endpoint)
  const deploy = async (mode: string, code: number, text: string) => {
    await fleet.client.put('web/mode', mode)
    const result = await fleet.instances('--wait --expect 4')
    expect(result).toEqual({ code, output: expect.stringContaining(text) })
    expect(result.output).not.toContain('skipped')
  }
  try {
    await Promise.all([0, 1, 2, 3].map((at) => fleet.start(at)))
    await deploy('one', 0, 'current')
    const fewest = await fleet.fewestDuring(async () => {
      await deploy('two', 0, 'current')
      expect(await fleet.answers()).toEqual(['two', 'two', 'two', 'two'])
      for (const [mode, reason] of [
        ['crash', 'exited with code 3'],
        ['hang', 'did not succeed within 5 s'],
      ]) {
        await deploy(mode, 1, reason)
        await fleet.allServe('two')
        for (const text of fleet.caches()) expect(text).toContain('"two"')
      }
      await deploy('two', 0, 'current')
    })
    expect(fewest).toBe(3)
    expect(await fleet.client.list('live/.rollout/')).toHaveLength(1)
  } finally {
    await fleet.stop()
  }
  const log = fleet.logs().join()
  expect(log).not.toContain('warning')
  // Four for the good change, one for each bad one, and one to return from the hang.
  expect(log.match(/restarting:/g)).toHaveLength(7)
}
