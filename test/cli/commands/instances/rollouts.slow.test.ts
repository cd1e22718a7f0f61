import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { connectStore } from '../../../../src/client/connect-store.js'
import { promoteStored } from '../../../../src/settings/deploy/edit-records.js'
import { createMetastore } from '../../../support/embedded-server.js'
import {
  beforeNext,
  failure,
  openOwnService,
  openService,
  prefixes,
  recordKey,
} from './rolling-service.js'

let endpoint = ''

beforeAll(async () => {
  const server = await createMetastore()
  endpoint = server.endpoints[0]
  return () => server[Symbol.asyncDispose]()
})

const open = () => openService(endpoint)

describe('the wait', () => {
  test('returns at once if nothing has changed', async () => {
    const { good, run } = await open()
    expect(await run('instances live/ --wait --check')).toEqual({
      code: 0,
      out: expect.stringContaining(`"secrets/": stable at revision ${good.revision}\n`),
      err: '',
    })
  })

  test('outlasts every stage of a trial, although the only instance is current', async () => {
    const { good, deploy, read, report, record, trial, wait } = await open()
    await deploy({ workers: 5 })
    const running = await read()
    await report('b', { running, member: { health: 'ready', runs: [], bakeLeftMs: 45_000 } })
    const { result, seen } = await wait()
    for (const name of ['baking', 'checking', 'paused', 'spreading']) {
      await trial({ name, failure })
      await seen()
    }
    await record(running)
    const { code, progress } = await result
    expect(code).toBe(0)
    expect(progress[0]).toBe(
      `stable at revision ${good.revision}; the settings have changed since; 1 of 1 instance current`,
    )
    expect(
      progress.slice(1).map((line) => /trial of revision \d+ ([\w ,]*\w)/.exec(line)[1]),
    ).toEqual(['baking, at most 45 s left', 'checking', 'paused', 'spreading'])
  })

  test('names the stage and the failure at its timeout', async () => {
    const { deploy, trial, wait } = await open()
    await deploy({ workers: 5 })
    await trial({ name: 'paused', failure })
    const { result, timeOut } = await wait('--undo-on-reject')
    timeOut()
    expect(await result).toMatchObject({
      code: 1,
      out: expect.stringContaining('  The failure: it exited\n'),
      err: expect.stringMatching(
        /^metastore: timed out before the change was stable: .* paused .*\n$/,
      ),
    })
  })

  test('goes on until the stragglers have the stable values', async () => {
    const { deploy, read, record, report, wait } = await open()
    await deploy({ workers: 5 })
    const running = await read()
    await record(running)
    const { result, seen } = await wait()
    expect(await seen()).toEqual(['behind'])
    await report('b', { running })
    expect((await result).code).toBe(0)
  })

  test.each([4, 6])(
    'disregards the halt of values that have been replaced by %i',
    async (workers) => {
      const { good, deploy, read, report, record, halt, run, wait } = await open()
      await report('a', { running: good })
      await deploy({ workers: 'four' })
      await halt()
      expect((await run('instances live/ --check')).code).toBe(1)
      await deploy({ workers })
      expect((await run('instances live/ --check')).code).toBe(0)
      const { result, seen } = await wait()
      expect(await seen()).toEqual(['behind', 'behind'])
      const running = await read()
      for (const host of 'ab') await report(host, { running })
      await record(running)
      expect((await result).code).toBe(0)
    },
  )

  test.each([
    ['follows fewer prefixes', ['app/'], true],
    ['no longer rolls', prefixes, false],
  ])('disregards the record of a service that %s', async (_, followed, rolls) => {
    const { client, deploy, read, halt, report, run } = await open()
    await deploy({ workers: 5 })
    await halt()
    await client.delete('live/b')
    expect((await run('instances live/ --wait')).code).toBe(1)
    const running = await read(followed)
    await report('c', { prefixes: followed, running, ...(rolls ? {} : { member: undefined }) })
    expect((await run('instances live/ --wait --check')).code).toBe(0)
  })

  test('minds the halt of a fleet that is down beside another service', async () => {
    const { client, deploy, read, halt, report, run } = await open()
    await deploy({ workers: 5 })
    await halt()
    await client.delete('live/b')
    await report('c', { prefixes: ['other/'], running: await read(['other/']) })
    expect((await run('instances live/ --check')).code).toBe(1)
    expect((await run('instances live/ --promote')).code).toBe(0)
    expect((await run('instances live/ --wait --check')).code).toBe(0)
  })

  test('waits for the trial of a leased key from before it, but not for later ones', async () => {
    const { client, lease, read, report, trial, wait } = await open()
    await client.put('app/peer', '1', { lease })
    await trial({ name: 'baking' })
    const { result, seen } = await wait()
    const running = await read()
    await client.put('app/peer', '2', { lease })
    await report('b', { running })
    expect(await seen()).toEqual(['current'])
    await trial({ name: 'baking' }, running)
    expect((await result).code).toBe(0)
  })

  test('passes once a job has proven the change and exited', async () => {
    const { deploy, record, report, trial, wait } = await open()
    await deploy({ workers: 5 })
    const running = await trial({ name: 'baking' })
    const { result, seen } = await wait()
    await report('b', { exited: true, member: { health: 'proven', runs: [] } })
    expect(await seen()).toEqual([])
    await record(running)
    expect((await result).code).toBe(0)
  })
})

describe('instances that do not roll, beside a record in format 1', () => {
  async function openOld(candidate) {
    const service = await openService(endpoint, { rolls: false })
    await service.deploy({ workers: 5 })
    const state = await service.read()
    const record = {
      format: 1,
      prefixes,
      good: service.good,
      worked: [],
      candidate: { state, attempts: [], ...candidate },
    }
    await service.client.put(recordKey, JSON.stringify(record))
    return { ...service, state }
  }

  test('pass the wait once they are current, unless a rolling one can run a trial', async () => {
    const { state, report, run, wait } = await openOld({})
    await report('b', { running: state })
    expect((await run('instances live/ --wait')).code).toBe(0)
    await report('new', { running: state, member: { health: 'ready', runs: [] } })
    const { result, timeOut } = await wait()
    timeOut()
    expect((await result).err).toContain('before the change was stable')
  })

  test('cannot have a change undone while rolling ones run its trial', async () => {
    const { good, state, report, fail, run, values } = await openOld({})
    await report('new', { running: good, member: { health: 'ready', runs: [] } })
    await fail('b', good, state.revision)
    expect((await run('instances live/ --wait --undo-on-reject')).err).toContain('not undone')
    expect(await values()).toEqual(['5', 'old'])
  })

  test('fail it with their verdict, until a retry', async () => {
    const { good, state, fail, run, states } = await openOld({
      verdict: { kind: 'failed', reason: 'it exited' },
    })
    await fail('b', good, state.revision)
    expect((await run('instances live/ --wait')).out).toContain(
      `To undo: metastore undo ${state.revision}\n`,
    )
    await run('instances live/ --retry')
    expect(await states()).toEqual(['behind'])
  })
})

describe('--retry', () => {
  test.each([{ name: 'halted', cause: 'lost' }, { name: 'paused' }])(
    'begins a $name trial again',
    async (stage) => {
      const { deploy, trial, stored, run } = await open()
      const revision = await deploy({ workers: 5 })
      await trial({ ...stage, failure })
      const { code, out } = await run('instances live/ --retry --check --json')
      expect([code, JSON.parse(out).lifted]).toEqual([0, [revision]])
      expect((await stored()).trial).toMatchObject({ id: revision + 2, stage: { name: 'baking' } })
      expect((await run('instances live/ --retry')).err).toContain(
        'no trial under "live/" is halted',
      )
    },
  )

  test('leaves a trial whose values have been replaced, unless only leased keys have', async () => {
    const { client, lease, deploy, halt, run } = await open()
    await deploy({ workers: 5 })
    await halt()
    await deploy({ workers: 4 })
    expect((await run('instances live/ --retry')).err).toContain('no trial under')
    await halt()
    await client.put('app/peer', '1', { lease })
    expect((await run('instances live/ --retry')).out).toMatch(/^Began the trial/)
  })

  test('keeps what a coordinator writes at the same time', async () => {
    const { deploy, halt, stored, run } = await open()
    await deploy({ workers: 5 })
    const stable = await halt()
    beforeNext('txn', () => halt('lost', stable))
    expect((await run('instances live/ --retry')).out).toMatch(/^Began the trial/)
    expect((await stored()).stable.state).toEqual(stable)
  })
})

describe('--promote', () => {
  test('makes the version of a trial stable, and then waits for the instances', async () => {
    const { deploy, halt, stored, report, wait } = await open()
    await deploy({ workers: 5 })
    const state = await halt()
    const { result, seen } = await wait('--promote')
    expect(await seen()).toEqual(['behind'])
    expect(await stored()).toEqual({
      format: 2,
      prefixes,
      stable: { id: state.revision, state },
      invited: [],
      wave: [],
    })
    await report('b', { running: state })
    expect(await result).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^Made revision \d+ stable\n/),
    })
  })

  test.each(['no trial', 'an earlier trial'])(
    'takes the stored values if there is %s',
    async (kind) => {
      const { client, deploy, read, halt, stored, run } = await open()
      if (kind !== 'no trial') await deploy({ workers: 6 }).then(() => halt())
      await deploy({ workers: 5 })
      await client.delete('live/b')
      const state = await read()
      expect((await run('instances live/ --promote')).code).toBe(0)
      expect((await stored()).stable).toEqual({ id: state.revision + 1, state })
      expect((await run('instances live/ --promote')).err).toContain('has a change to promote')
    },
  )

  test('rejects an emptied prefix, unless its fleet is gone and another is left', async () => {
    const { client, good, read, stored, run } = await open()
    await client.delete('secrets/password')
    const [revision, problem] = [
      (await read()).revision,
      expect.stringContaining('"secrets/" has no keys'),
    ]
    const other = {
      format: 2,
      prefixes: ['app/'],
      invited: [],
      wave: [],
      stable: { id: 1, state: { revision, marks: [{ keys: 1, modRevision: 1 }] } },
    }
    await client.put('live/.rollout/fedcba9876543210/record', JSON.stringify(other))
    expect(await run('instances live/ --promote')).toEqual({ code: 1, out: '', err: problem })
    await client.delete('live/b')
    expect(await run('instances live/ --promote')).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^Made/),
      err: problem,
    })
    expect((await stored()).stable.state).toEqual(good)
  })
})

describe('a user who may not read the secrets', () => {
  const grant = 'user add ci --write live/.rollout/ --user root:root-secret-1'

  test.each(['--retry', '--promote'])(
    'is told what %s needs, and then sees who lacks the secret',
    async (flag) => {
      const { rotate, halt, restrict, run: runAs } = await openOwnService()
      await rotate()
      await halt()
      const run = await restrict()
      expect(await run(`instances live/ ${flag}`)).toMatchObject({
        code: 1,
        err: expect.stringContaining(`${flag} requires write access to "live/.rollout/"`),
      })
      await runAs(grant)
      expect((await run(`instances live/ ${flag}`)).out).toMatch(/^(Began|Made)[\s\S]* behind /)
    },
  )

  test('promotes the newest reported state, and then nothing', async () => {
    const { good, deploy, rotate, read, report, restrict, run: runAs } = await openOwnService()
    await deploy({ workers: 5 })
    const straggler = await read()
    await report('straggler', { running: straggler })
    await rotate()
    const state = await read()
    await report('b', { running: good, rejected: { ...state, reason: 'is wrong' } })
    await report('restored', { running: { ...straggler, revision: 1e6 } })
    const run = await restrict()
    await runAs(grant)
    const promoted = async () =>
      JSON.parse((await run('instances live/ --promote --json')).out).promoted
    expect([await promoted(), await promoted()]).toEqual([[state.revision], []])
  })

  test('waits for the fleet to see a change, but not forever', async () => {
    const { deploy, trial } = await open()
    const revision = await deploy({ workers: 5 })
    const remote = connectStore([endpoint], {})
    onTestFinished(() => remote.close())
    const store = {
      txn: (request) => remote.txn(request),
      range: (request) =>
        Buffer.from(request.key).toString() === 'secrets/'
          ? Promise.reject(new MetastoreError('permission-denied', 'denied'))
          : remote.range(request),
    }
    const promote = (meanwhile) =>
      promoteStored(store, { schedule: (_, work) => meanwhile().then(work) }, 'live/')
    await expect(promote(async () => {})).rejects.toThrow('with read access to "secrets/"')
    const { records } = await promote(() => trial({ name: 'baking' }))
    expect(records).toMatchObject([{ stable: { state: { revision } }, trial: undefined }])
  })
})

test('--check fails for a prefix with neither reports nor a record', async () => {
  const { client, run } = await open()
  await client.delete('live/b')
  expect((await run('instances live/ --check')).code).toBe(0)
  expect(await run('instances liev/ --check')).toMatchObject({
    code: 1,
    err: expect.stringContaining('nothing to check: "liev/"'),
  })
})
