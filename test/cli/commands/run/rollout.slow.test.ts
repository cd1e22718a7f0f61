// Rollouts of real programs. rolling.slow.test.ts has the rules.

import { expect, onTestFinished, test } from 'vitest'
import { recordOf } from '../../../settings/source/report-cases.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { StartedProcess } from '../../../support/started-process.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { expectSafeDeploys } from './rolling-service.js'

const main = `${import.meta.dirname}/../../../../dist/main.js`
const secret = 'a-long-secret'
const rolling = 'run --prefix web/ --report instances/ --on-change rolling'

async function open() {
  const server = await createMetastore()
  const folder = await temporaryFolder('rollout')
  onTestFinished(async () => {
    await server.close()
    await folder.remove()
  })
  await server.client.put('web/a', '1')
  const env = { PATH: process.env.PATH, ETCDCTL_ENDPOINTS: server.endpoints[0] }
  const optionsOf = (flags: string, script: string) => ({
    command: process.execPath,
    args: [main, ...`${rolling} ${flags}`.split(' '), '--', 'sh', '-c', script],
    env,
    group: true,
    readyText: 'has ',
  })
  return { server, client: server.client, env, optionsOf, cache: `${folder.path}/cache` }
}

test('three of four programs answer throughout good and bad deploys', async () => {
  await using server = await createMetastore()
  await expectSafeDeploys(server.endpoints[0])
})

test('rolling warns without --ready', async () => {
  const { env } = await open()
  const { code, err } = await runLine(`${rolling} --min-ready 1s -- true`, env)
  expect([code, err]).toEqual([0, expect.stringContaining('without --ready')])
})

test('a job proves a good change, survives a bad one, and runs in an outage', async () => {
  const { server, client, optionsOf, cache } = await open()
  const options = optionsOf(
    `--job --ready true --cache-file ${cache}`,
    'echo has $A; [ $A != bad ]',
  )
  const job = async () => {
    const { code, output } = await StartedProcess.run(options)
    return [code, ...output.match(/^has .*/gm)]
  }
  expect(await job()).toEqual([0, 'has 1'])
  await client.put('web/a', '2')
  expect(await job()).toEqual([0, 'has 2'])
  expect((await recordOf(client)).trial).toBeUndefined()
  await client.put('web/a', 'bad')
  expect(await job()).toEqual([0, 'has bad', 'has 2'])
  expect((await recordOf(client)).trial.stage).toMatchObject({ name: 'halted', cause: 'failed' })
  expect(await job()).toEqual([0, 'has 2'])
  await server.close()
  expect(await job()).toEqual([0, 'has 2'])
})

test('a job without --job runs once, halts a change, and is told about the flag', async () => {
  const { client, env, optionsOf } = await open()
  const job = async (flags = '--ready true') => {
    const { code, output } = await StartedProcess.run(optionsOf(flags, 'echo has $A'))
    // Spares the time that the report takes to expire.
    for (const { key } of await client.list('instances/'))
      if (!key.includes('.rollout/')) await client.delete(key)
    return [code, ...output.match(/^has .*|--job$/gm)]
  }
  expect(await job()).toEqual([0, 'has 1'])
  await client.put('web/a', '2')
  expect(await job()).toEqual([0, 'has 2', '--job'])
  expect(await job()).toEqual([0, 'has 2', '--job'])
  expect(await job()).toEqual([0, 'has 1'])
  const { code, out } = await runLine('instances instances/ --check', env)
  expect([code, out]).toEqual([1, expect.stringContaining('--job')])
  await runLine('instances instances/ --retry', env)
  expect(await job('--job --ready true')).toEqual([0, 'has 2'])
  expect((await recordOf(client)).trial).toBeUndefined()
})

test('a start outlasts its wait for an admission, which a killed instance holds up', async () => {
  const { client, optionsOf } = await open()
  const service = optionsOf('--ready true', 'echo has $A; exec sleep 600')
  await using killed = await StartedProcess.start(service)
  await client.put('web/a', '2')
  await expect.poll(() => killed.output).toContain('has 2')
  await killed.kill()
  await client.put('web/a', '3')
  const { code, output } = await StartedProcess.run(optionsOf('--ready true', 'echo has $A'))
  expect([code, output]).toEqual([0, expect.stringMatching(/^has [13]$/m)])
})

/** The stable value is 1 and the stored one 2. The user of the result has `grant` beside the settings. */
async function openRestricted(...grant: string[]) {
  const { client, env, optionsOf } = await open()
  await runLine(`${rolling} -- true`, env)
  await client.put('web/a', '2')
  await runLine(['user', 'add', 'web', '--read', 'web/', ...grant, '--password-stdin'], env, secret)
  await runLine('auth enable --password-stdin', env, secret)
  const options = optionsOf(`--ready true --user web:${secret}`, 'echo has $A; exec sleep 600')
  return { env, options }
}

test('a user who may only read the reports is warned, and its program runs', async () => {
  const { options } = await openRestricted('--read', 'instances/')
  await using service = await StartedProcess.start(options)
  await expect.poll(() => service.output).toMatch(/cannot write the report.*permission denied/)
  expect(service.output).toContain('has 1')
  expect((await service.stop()).code).toBe(143)
  expect(service.output.match(/cannot take part.*/g)).toEqual([
    expect.stringContaining('read and write access to "instances/"'),
  ])
})

test('a start waits until its user may read the rollout state', async () => {
  const { env, options } = await openRestricted()
  await using service = await StartedProcess.start({ ...options, readyText: 'waiting to start' })
  expect(service.output).toContain('read and write access to "instances/"')
  expect(service.output).not.toMatch(/^has /m)
  await runLine(`user add web --read instances/ --write instances/ --user root:${secret}`, env)
  await expect.poll(() => service.output, { timeout: 20_000 }).toMatch(/^has /m)
})
