import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { encodeRecord } from '../../../../src/client/rollout/state/rollout-record.js'
import { RemoteStore } from '../../../../src/client/transport/remote-store.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { openFleet } from './instances-cases.js'

const prefixes = ['app/', 'secrets/']
const recordKey = 'live/.rollout/0123456789abcdef/record'
const undoing = 'instances live/ --wait --undo-on-reject'
let endpoint = ''

beforeAll(async () => {
  const server = await createMetastore()
  endpoint = server.endpoints[0]
  return () => server[Symbol.asyncDispose]()
})

/** A service with settings and a secret, of which instance "b" runs with the `good` state. */
async function openService(address = endpoint) {
  const fleet = await openFleet(address)
  const { client } = fleet
  const env = { ETCDCTL_ENDPOINTS: address }
  const read = () => fleet.read(prefixes)
  const report = (host, fields) => fleet.report(host, { prefixes, ...fields })
  const deploy = async (settings) => {
    await runLine('import - --prefix app/', env, JSON.stringify(settings))
    return (await read()).revision
  }
  await deploy({ workers: 4, release: 1, old: 1 })
  await client.put('secrets/password', 'old')
  const good = await read()
  await report('b', { running: good })
  return {
    ...fleet,
    good,
    read,
    report,
    deploy,
    rotate: () => client.put('secrets/password', 'new'),
    values: () => Promise.all(['app/workers', 'secrets/password'].map((key) => client.get(key))),
    /** Records a rejection of the stored settings by an instance that has gone since. */
    async block(fields = {}, kind = 'failed') {
      const state = await read()
      const verdict = { kind, reason: 'it exited', host: 'a', pid: 7 }
      const candidate = { state, attempts: [], verdict }
      const record = { prefixes, good, worked: [], failure: state, candidate, ...fields }
      await client.put(recordKey, encodeRecord(record))
      return state
    },
    /** Reports a failure that names no key. */
    fail: async (host, running, cause) =>
      report(host, { running, rejected: { ...(await read()), reason: 'it exited', cause } }),
    /** Returns a function that runs a command as a user who may not read the secrets. */
    async restrict() {
      await runLine('user add ci --write app/ --read live/ --password-stdin', env, 'a long secret')
      await runLine('auth enable --password-stdin', env, 'root-secret-1')
      return (line) => fleet.run([...line.split(' '), '--user', 'ci:a long secret'])
    },
  }
}

async function openOwnService() {
  const server = await createMetastore()
  onTestFinished(() => server[Symbol.asyncDispose]())
  return openService(server.endpoints[0])
}

describe('a blocked rollout', () => {
  test('fails the wait without the rejecting instance, and names what is held up', async () => {
    const { deploy, rotate, read, block, run, list, undo, values } = await openService()
    const bad = await deploy({ workers: 'four' })
    const failure = await read()
    const rotated = await rotate()
    const { revision } = await block({ failure })
    const { code, out, err } = await run('instances live/ --wait')
    expect([code, err]).toEqual([1, expect.stringContaining('the rollout is blocked')])
    expect(out.split('\n').slice(3)).toEqual([
      `"a" (pid 7) rejected the settings at revision ${revision}: it exited`,
      `To undo: metastore undo ${bad}`,
      'These changes are held up too:',
      `  revision ${rotated}: "secrets/password"`,
      'The rollout is blocked: no instance restarts with these settings.',
      'If they are not at fault: metastore instances live/ --retry',
      '',
    ])
    expect((await list()).rejections).toMatchObject([{ heldUp: [{ revision: rotated }] }])
    await undo()
    expect(await values()).toEqual(['4', 'new'])
    expect((await run('instances live/')).out).not.toContain('rejected')
  })

  test('stays blocked after a write of the same value', async () => {
    const { client, deploy, block, run } = await openService()
    const bad = await deploy({ workers: 'four' })
    await block()
    await client.put('app/workers', 'four')
    expect((await run('instances live/')).out).toContain(`To undo: metastore undo ${bad}\n`)
  })

  test('does not count once every instance is ready with the change', async () => {
    const { deploy, block, report, run } = await openService()
    await deploy({ workers: 5 })
    await report('b', { running: await block() })
    expect((await run('instances live/ --wait')).code).toBe(0)
  })

  test('does not count once the service follows other prefixes', async () => {
    const { deploy, block, report, read, run } = await openService()
    await deploy({ workers: 5 })
    await block()
    const { revision, marks } = await read()
    await report('b', { prefixes: ['app/'], running: { revision, marks: marks.slice(0, 1) } })
    expect((await run('instances live/ --wait')).code).toBe(0)
  })

  test('is lifted by the printed command, together with the reports of its failure', async () => {
    const { good, deploy, block, fail, run, states } = await openService()
    const cause = await deploy({ workers: 5 })
    await fail('a', undefined, cause)
    await block()
    const retry = /metastore (.*--retry)/.exec((await run('instances live/')).out)[1]
    expect(await run(retry)).toMatchObject({ code: 0, out: expect.stringMatching(/^Lifted/) })
    expect(await states()).toEqual(['behind', 'behind'])
    await fail('a', good, cause)
    expect(await states()).toEqual(['behind', 'behind'])
    await fail('a', good, await deploy({ workers: 6 }))
    expect(await states()).toEqual(['rejecting', 'behind'])
    expect((await run(retry)).err).toContain('no rollout under "live/" is blocked')
  })

  test('a retry keeps what an instance records at the same time', async () => {
    const { client, deploy, block, run, read } = await openService()
    await deploy({ workers: 5 })
    await block()
    const good = await read()
    beforeNext('txn', () => block({ good }))
    expect((await run('instances live/ --retry')).out).toMatch(/^Lifted/)
    expect(JSON.parse(await client.get(recordKey)).good).toEqual(good)
  })
})

describe('the blame', () => {
  test('spares a change that an instance ran well with', async () => {
    const { deploy, rotate, read, block, run } = await openService()
    const rotated = await rotate()
    const worked = [await read()]
    const bad = await deploy({ workers: 'four' })
    await block({ worked })
    expect((await run('instances live/')).out).toContain(
      `undo ${bad}\nThese changes are held up too:\n  revision ${rotated}:`,
    )
  })

  test('spares settings that an instance has run with for a minute', async () => {
    const { deploy, read, block, run } = await openService()
    await deploy({ workers: 5 })
    await block({ good: await read() }, 'crashed')
    expect((await run('instances live/')).out).toContain('no change is at fault')
  })

  test('lists the candidates if changes were only tried together', async () => {
    const { deploy, rotate, block, run, values } = await openService()
    const [rotated, bad] = [await rotate(), await deploy({ workers: 'four' })]
    await block()
    const { out, err } = await run(undoing)
    expect(out).toContain(
      `candidates:\n  revision ${rotated}: "secrets/password"\n  revision ${bad}: "app/workers"\n`,
    )
    expect([err, await values()]).toEqual([expect.stringContaining('not undone'), ['four', 'new']])
  })

  test('suspects of a late crash every change that has yet to last a minute', async () => {
    const { deploy, rotate, read, block, report, run } = await openService()
    await deploy({ workers: 5 })
    const worked = [await read()]
    const rotated = await rotate()
    await block({ worked }, 'crashed')
    expect((await run('instances live/')).out).toContain('candidates:')
    await report('b', { running: worked[0] })
    expect((await run('instances live/')).out).toContain('candidates:')
    await block({ good: worked[0] }, 'crashed')
    expect((await run('instances live/')).out).toContain(`undo ${rotated}\n`)
  })

  test('does not rest on a first failure that instances have got past', async () => {
    const { deploy, read, block, report, run } = await openService()
    await deploy({ release: 2 })
    const failure = await read()
    await report('a', { running: failure })
    await deploy({ workers: 'four' })
    await block({ failure })
    expect((await run('instances live/')).out).toContain('candidates:')
    await report('b', { running: failure })
    const bad = await deploy({ workers: 4 }).then(() => deploy({ workers: 'five' }))
    await block({ failure })
    expect((await run('instances live/')).out).toContain(`undo ${bad}\n`)
  })

  test('does not rest on a first failure that has been undone', async () => {
    const { deploy, rotate, read, block, run } = await openService()
    await deploy({ workers: 'four' })
    const failure = await read()
    await deploy({ workers: 4 })
    await rotate()
    await deploy({ release: 2 })
    await block({ failure })
    expect((await run('instances live/')).out).toContain('candidates:')
  })

  test('lists both writes of a key if only the second was tried', async () => {
    const { deploy, block, run } = await openService()
    await deploy({ workers: 5 })
    await deploy({ workers: 'four' })
    await block()
    expect((await run('instances live/')).out).toContain('candidates:')
  })

  test('suspects a later change if what failed first has been overwritten', async () => {
    const { deploy, read, block, run } = await openService()
    await deploy({ workers: 'four' })
    const failure = await read()
    const later = await deploy({ release: 2 })
    await deploy({ workers: 5 })
    await block({ failure })
    expect((await run('instances live/')).out).toMatch(
      RegExp(`candidates:\\n.*\\n  revision ${later}:`),
    )
  })

  test('finds a deletion, although the good state is compacted', async () => {
    const { client, compact, read, block, run } = await openService()
    await compact()
    await client.delete('app/old')
    const { revision } = await read()
    for (const value of '123') await client.put('elsewhere', value)
    await block()
    expect((await run(undoing)).out).toContain(`Undid revision ${revision} `)
  })

  test('offers no command if an overwritten failure leaves a later secret in doubt', async () => {
    const { deploy, rotate, read, block, run } = await openService()
    await deploy({ workers: 'four' })
    const failure = await read()
    await rotate()
    await deploy({ workers: 5 })
    await block({ failure })
    const { out } = await run('instances live/')
    expect(out).toMatch(/candidates:.*app\/workers.*held up too:\n.*secrets\/password/s)
    expect(out).not.toMatch(/metastore (undo|rollback)/)
  })

  test('rolls back only the settings after two bad deploys', async () => {
    const { good, deploy, read, block, run } = await openService()
    await deploy({ workers: 'four' })
    const failure = await read()
    await deploy({ workers: 'five', release: 2 })
    await block({ failure })
    expect((await run('instances live/')).out).toContain(
      `in use: metastore rollback app/ --to ${good.revision}\n`,
    )
  })

  test.each([
    ['a rollback', [{ workers: 'four' }, { workers: 5, release: 2 }, { workers: 'five' }]],
    ['an undo', [{ workers: 'four', release: 2 }, { workers: 5 }, { release: 'three' }]],
  ])(
    'lists the candidates if %s would remove a value that may be good',
    async (_, [first, ...later]) => {
      const { deploy, read, block, run } = await openService()
      await deploy(first)
      const failure = await read()
      for (const settings of later) await deploy(settings)
      await block({ failure })
      const { out } = await run('instances live/')
      expect(out).toContain('candidates:')
      expect(out).not.toMatch(/metastore (undo|rollback)/)
    },
  )

  test("without a record, believes what a sibling's report says has worked", async () => {
    const { good, deploy, rotate, read, report, fail, run, values } = await openService()
    const rotated = await rotate()
    await report('a', { running: await read() })
    await deploy({ workers: 'four', release: 2 })
    await report('a', {})
    await fail('b', good, rotated)
    await run(undoing)
    expect(await values()).toEqual(['4', 'new'])
  })

  test('without a record, finds the first failure in the earlier reports', async () => {
    const { deploy, rotate, fail, run, values } = await openService()
    const bad = await deploy({ workers: 'four', release: 2 })
    await fail('b', undefined, bad)
    await rotate()
    await fail('b', undefined, bad)
    await run(undoing)
    expect(await values()).toEqual(['4', 'new'])
  })

  test('without a record, lists changes that were only tried together', async () => {
    const { good, deploy, rotate, fail, run } = await openService()
    const rotated = await rotate()
    await deploy({ workers: 'four' })
    await fail('b', good, rotated)
    expect((await run('instances live/')).out).toContain('candidates:')
  })
})

describe('--undo-on-reject', () => {
  test('undoes the change, and still fails', async () => {
    const { deploy, block, run, values } = await openService()
    const bad = await deploy({ workers: 'four' })
    await block()
    const { code, out } = await run(undoing)
    expect([code, await values()]).toEqual([1, ['4', 'old']])
    expect(out).toContain(`Undid revision ${bad} (new revision ${bad + 2})\n`)
    expect((await run('instances live/ --undo-on-reject')).code).toBe(2)
  })

  test.each([
    ['changed', (client) => client.put('app/release', '3'), 'the cause is not certain'],
    ['rewritten', (client) => client.put('app/release', '2'), 'has been written since'],
    ['reverted', (client) => client.put('app/release', '1'), 'has been written since'],
    ['deleted', (client) => client.delete('app/release'), 'the cause is not certain'],
  ])('changes nothing if a key was %s since', async (_, write, problem) => {
    const { client, deploy, read, block, run, values } = await openService()
    await deploy({ workers: 'four', release: 2 })
    const failure = await read()
    await write(client)
    await block({ failure })
    expect((await run(undoing)).err).toContain(problem)
    expect(await values()).toEqual(['four', 'old'])
  })

  test('changes nothing if a key changes at the last moment', async () => {
    const { client, deploy, block, run, values } = await openService()
    await deploy({ workers: 'four', release: 2 })
    await block()
    beforeNext('call', () => client.put('app/release', '3'), /\/Import$/)
    expect((await run(undoing)).err).toContain('has been written since')
    expect(await values()).toEqual(['four', 'old'])
  })

  test('leaves a change that the whole fleet runs with', async () => {
    const { deploy, block, report, run, values } = await openService()
    await deploy({ workers: 5 })
    await report('b', { running: await block({}, 'crashed') })
    await run(undoing)
    expect(await values()).toEqual(['5', 'old'])
  })

  test('leaves a change that another instance runs with', async () => {
    const { good, deploy, read, report, fail, run, values } = await openService()
    const cause = await deploy({ workers: 5 })
    await report('a', { running: await read() })
    await fail('b', good, cause)
    expect((await run(undoing)).err).toContain('the cause is not certain')
    expect(await values()).toEqual(['5', 'old'])
  })
})

describe('a user who may not read the secrets', () => {
  test('undoes its change, and learns that a secret is held up', async () => {
    const { deploy, rotate, read, block, restrict } = await openOwnService()
    const bad = await deploy({ workers: 'four' })
    const failure = await read()
    const rotated = await rotate()
    await block({ failure })
    const run = await restrict()
    expect((await run('instances live/')).out).toContain(
      `  revision ${rotated} or earlier: keys under "secrets/"`,
    )
    expect((await run(undoing)).out).toContain(`Undid revision ${bad} `)
  })

  test.each([
    ['was tried together with it', false, 'candidates:'],
    ['failed before it', true, 'Cannot undo revision'],
  ])('does not undo its change if a secret %s', async (_, failsAlone, advice) => {
    const { deploy, rotate, read, block, restrict } = await openOwnService()
    await rotate()
    const failure = await read()
    await deploy({ workers: 5 })
    await block(failsAlone ? { failure } : {})
    const { out, err } = await (await restrict())(undoing)
    expect([out, err]).toEqual([
      expect.stringContaining(advice),
      expect.stringContaining('not undone'),
    ])
  })

  test('is told which permission a retry needs, and then waits for the secret', async () => {
    const { rotate, block, restrict, run: runAs } = await openOwnService()
    await rotate()
    await block()
    const run = await restrict()
    expect(await run('instances live/ --retry')).toMatchObject({
      code: 1,
      err: expect.stringContaining('requires write access to "live/.rollout/"'),
    })
    await runAs('user add ci --write live/.rollout/ --user root:root-secret-1')
    expect((await run('instances live/ --retry')).out).toMatch(/^Lifted[\s\S]* behind /)
  })

  test('keeps waiting if an outage interrupts the check of its permissions', async () => {
    const { restrict } = await openOwnService()
    const run = await restrict()
    const { range } = RemoteStore.prototype
    const outages = [new MetastoreError('connection-lost', 'the connection was lost')]
    const spy = vi.spyOn(RemoteStore.prototype, 'range')
    onTestFinished(() => spy.mockRestore())
    spy.mockImplementation(async function (request, options) {
      if (String(request.key) === 'secrets/' && outages.length > 0) throw outages.pop()
      return range.call(this, request, options)
    })
    const { code, err } = await run('instances live/ --wait')
    expect([code, outages]).toEqual([0, []])
    expect(err).toContain('waiting: cannot read the reports: the connection was lost\n')
  })
})

test('instances that are each in a fleet of their own get a warning', async () => {
  const { client, report, run } = await openFleet(endpoint)
  const join = async (host, digit, own) => {
    const prefixes = ['app/', own]
    await report(host, { prefixes })
    const key = `live/.rollout/${digit.repeat(16)}/record`
    await client.put(key, encodeRecord({ prefixes, worked: [] }))
    return (await run('instances live/')).err
  }
  expect(await join('a', '1', 'hosts/a/')).toBe('')
  expect(await join('b', '2', 'hosts/b/')).toContain('so they all restart at once')
  expect(await join('b', '1', 'hosts/a/')).toBe('')
})

test('run gives that warning too', async () => {
  const { client, report, run } = await openFleet(endpoint)
  for (const key of ['app/x', 'hosts/b/x']) await client.put(key, '1')
  const prefixes = ['app/', 'hosts/a/']
  await report('a', { prefixes })
  const flags = '--prefix app/ --prefix hosts/b/ --on-change rolling --report live/ --ready true'
  const program = [process.execPath, '-e', 'setTimeout(() => {}, 2000)']
  const { err } = await run(['run', ...flags.split(' '), '--', ...program])
  expect(err).toContain('so they all restart at once')
})

/** Lets another client write just before the command's next request of this kind. */
function beforeNext(name, write, path = /(?:)/) {
  const original = RemoteStore.prototype[name]
  const spy = vi.spyOn(RemoteStore.prototype, name)
  onTestFinished(() => spy.mockRestore())
  spy.mockImplementation(async function (...args) {
    if (path.test(args[0].path)) {
      spy.mockRestore()
      await write()
    }
    return original.apply(this, args)
  })
}
