import { spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { readFileSync } from 'node:fs'
import { expect } from 'vitest'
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

/**
 * Deploys good and bad changes to four HTTP programs, with requests throughout.
 * @param mains the `main.js` of other builds, which run the first instances
 */
export async function expectSafeDeploys(endpoint: string, mains: string[] = []): Promise<void> {
  await using folder = await temporaryFolder('rolling')
  await using client = connect(endpoint)
  const launch = (words, env = {}, main?: string) => {
    let output = ''
    const sink = { write: (text) => (output += text), on: () => {} }
    const fake = Object.assign(new EventEmitter(), {
      argv: ['node', 'metastore', ...words],
      env: { PATH: process.env.PATH, ETCDCTL_ENDPOINTS: endpoint, ...env },
      stdout: sink,
      stderr: sink,
    })
    if (main === undefined)
      return { fake, ended: runCommand(fake).then((code) => ({ code, output })) }
    const child = spawn(process.execPath, [main, ...words], { env: fake.env })
    child.stderr.on('data', sink.write)
    fake.on('SIGTERM', () => child.kill())
    return { fake, ended: once(child, 'exit').then(([code]) => ({ code, output })) }
  }
  const deploy = async (mode, code, text) => {
    await client.put('web/mode', mode)
    const result = await launch(['instances', 'live/', '--wait']).ended
    expect(result).toEqual({ code, output: expect.stringContaining(text) })
    expect(result.output).not.toContain('skipped')
  }
  const ports = await freePorts(4)
  const ask = (port) =>
    fetch(`http://127.0.0.1:${port}`)
      .then((response) => response.text())
      .catch(() => undefined)
  const answers = () => Promise.all(ports.map(ask))
  const allServe = (mode) =>
    waitFor(mode, async () => (await answers()).every((each) => each === mode))

  await client.put('web/mode', 'one')
  const flags = 'run --prefix web/ --report live/ --on-change rolling --ready-timeout 5s'.split(' ')
  const rest = [
    '--ready',
    'bash -c ": </dev/tcp/127.0.0.1/$PORT"',
    '--',
    process.execPath,
    '-e',
    program,
  ]
  const runs = ports.map((port, at) =>
    launch(
      [...flags, '--cache-file', `${folder.path}/${port}`, ...rest],
      { PORT: `${port}` },
      mains[at],
    ),
  )
  let [fewest, isDone] = [4, false]
  let requests: Promise<void> | undefined
  try {
    await allServe('one')
    await deploy('one', 0, 'current')
    requests = waitFor(
      'the deploys',
      async () => {
        fewest = Math.min(fewest, (await answers()).filter(Boolean).length)
        return isDone
      },
      120_000,
    )
    await deploy('two', 0, 'current')
    expect(await answers()).toEqual(['two', 'two', 'two', 'two'])
    for (const [mode, reason] of [
      ['crash', 'exited with code 3'],
      ['hang', 'did not succeed within 5 s'],
    ]) {
      await deploy(mode, 1, reason)
      await allServe('two')
      for (const port of ports)
        expect(readFileSync(`${folder.path}/${port}`, 'utf8')).toContain('"two"')
      // The next change deletes the verdict key, without which a queued 0.8.0 would try this one.
      await waitFor('every instance to see the rejection', async () =>
        (await client.list('live/')).every(({ key }) => !key.includes('/queue/')),
      )
    }
    await deploy('two', 0, 'current')
    await waitFor(
      'the reports and the record, beside the attempts that stay open for a minute',
      async () =>
        (await client.list('live/')).filter(({ key }) => !key.includes('/ready-')).length === 5,
    )
  } finally {
    isDone = true
    await requests
    for (const { fake } of runs) fake.emit('SIGTERM')
    await Promise.all(runs.map(({ ended }) => ended))
  }
  expect(fewest).toBe(3)
  const logs = await Promise.all(runs.map(async ({ ended }) => (await ended).output))
  expect(logs.join()).not.toContain('without --ready')
  // Four for the good change, and one for each bad one.
  expect(logs.join().match(/restarting:/g)).toHaveLength(6)
}
