import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as v from 'valibot'
import { beforeAll, expect, test } from 'vitest'
import { instancesCases, openFleet } from '../cli/commands/instances/instances-cases.js'
import { startEtcd } from '../support/member-process.js'
import { runLine } from '../support/run-command.js'

let endpoint = ''

beforeAll(async () => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'instances-'))
  const etcd = await startEtcd({ dataDirectory })
  endpoint = etcd.endpoint
  return async () => {
    await etcd[Symbol.asyncDispose]()
    rmSync(dataDirectory, { recursive: true })
  }
})

instancesCases(() => endpoint, { hasUndo: false })

test('undo says what to do instead, also through instances', async () => {
  const { client, read, reject, run } = await openFleet(endpoint)
  await client.put('app/x', 'good')
  const running = await read()
  const bad = await client.put('app/x', 'bad')
  await reject('a', running, undefined)
  const { code, err } = await run(`undo ${bad} --yes`)
  expect([code, err]).toEqual([1, expect.stringContaining('undo needs a metastore server')])
  const [, words] = /"metastore (get .*)" and put/.exec(err)
  expect((await run('instances live')).out).toContain('import it again')
  expect((await run(words.replace('KEY', 'app/x'))).out.trim()).toBe('good')
  await runLine('import - --prefix app/', { ETCDCTL_ENDPOINTS: endpoint }, '{"x":"good"}')
  expect((await run('instances live')).out).not.toContain('rejecting')
})

test('import --wait returns once a change is stable', async () => {
  const { client } = await openFleet(endpoint)
  await client.put('app/x', '1')
  const options = { report: 'live/', rolling: { bakeTimeMs: 100, ready: () => true } }
  await using config = await client.config('app/', v.object({ x: v.number() }), options)
  const deploy = (text) =>
    runLine('import - --prefix app/ --wait live/', { ETCDCTL_ENDPOINTS: endpoint }, text)
  await expect.poll(() => client.list('live/.rollout/')).toHaveLength(1)
  expect([(await deploy('{"x":2}')).code, config.value.x]).toEqual([0, 2])
  expect([(await deploy('{"x":"two"}')).code, config.value.x]).toEqual([1, 2])
})
