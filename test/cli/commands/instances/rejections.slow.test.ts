import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { RemoteStore } from '../../../../src/client/transport/remote-store.js'
import { invalidValuesReason } from '../../../../src/settings/fleet/member-status.js'
import { encodeRecord } from '../../../../src/settings/fleet/rollout-record.js'
import { remedyIn } from '../../../remedies/printed.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { openFleet } from './instances-cases.js'
import { beforeNext, openOwnService, openService } from './rolling-service.js'

const undoing = 'instances live/ --wait --undo-on-reject'
let endpoint = ''

beforeAll(async () => {
  const server = await createMetastore()
  endpoint = server.endpoints[0]
  return () => server[Symbol.asyncDispose]()
})

const openRolling = () => openService(endpoint)
const openPlain = () => openService(endpoint, { rolls: false })

describe('a halted trial', () => {
  test('fails the wait, and names the cause, the suspect, the undo and the retry', async () => {
    const { good, deploy, report, halt, run, list, undo, values } = await openRolling()
    await report('a', { running: good })
    const bad = await deploy({ workers: 'four' })
    await halt()
    const { code, out, err } = await run('instances live/ --wait')
    const summary = `stable at revision ${good.revision}; trial of revision ${bad} halted (an instance failed with it, and works with the stable values)`
    expect([code, err]).toEqual([1, `metastore: the rollout has failed: ${summary}\n`])
    expect(out.split('\n').slice(4)).toEqual([
      `Rollout of "app/", "secrets/": ${summary}`,
      '',
      `"a" (pid 7) rejected the settings at revision ${bad}: it exited`,
      'Changed since the stable revision:',
      `  revision ${bad}: "app/workers"`,
      `To undo: metastore undo ${bad}`,
      'The trial is halted: no further instance takes these settings.',
      'If they are not at fault: metastore instances live/ --retry',
      '',
    ])
    expect(await list()).toMatchObject({
      instances: [
        { state: 'rejecting', rejected: { revision: bad, reason: 'it exited' } },
        { state: 'behind' },
      ],
      rejections: [{ instances: ['live/a'], undo: `metastore undo ${bad}` }],
      rollouts: [
        { state: 'halted', stable: good.revision, trial: { stage: 'halted', cause: 'failed' } },
      ],
    })
    await undo()
    expect(await values()).toEqual(['4', 'old'])
    expect((await run('instances live/')).out).not.toContain('reject')
  })

  test('names an instance that is gone, and offers to promote what its schema rejects', async () => {
    const { deploy, trial, stored, run } = await openRolling()
    await deploy({ workers: 5 })
    const failure = { reason: invalidValuesReason, instance: 'a' }
    const state = await trial({ name: 'halted', cause: 'failed', failure })
    const { out } = await run('instances live/')
    expect(out).toContain('"live/a", which is gone, rejected the settings')
    await run(remedyIn(out, 'promote-for-new-version').commands[0].replace('metastore ', ''))
    expect((await stored()).stable.state).toEqual(state)
  })

  test.each([
    ['lost', 'instances that crash'],
    ['inconclusive', 'the instance that failed was not seen'],
  ])('is not undone if it is %s, also by a repeated import', async (cause, reason) => {
    const { client, deploy, halt, run } = await openRolling()
    await deploy({ workers: 5 })
    await halt(cause)
    const line = 'import - --prefix app/ --wait live/ --undo-on-reject'
    const again = await runLine(line, { ETCDCTL_ENDPOINTS: endpoint }, '{"workers":5}')
    for (const { err } of [again, await run(undoing)])
      expect(err).toContain(`not undone: ${reason}`)
    expect(await client.get('app/workers')).toBe('5')
  })

  test('spares a stable change, and names what is held up', async () => {
    const { deploy, rotate, read, halt, run, undo, values } = await openRolling()
    const rotated = await rotate()
    const stable = await read()
    const bad = await deploy({ workers: 'four' })
    await halt('failed', stable)
    expect((await run('instances live/')).out).toContain(
      `undo ${bad}\nThese changes are held up too:\n  revision ${rotated}:`,
    )
    await undo()
    expect(await values()).toEqual(['4', 'new'])
  })

  test('lists every revision since the stable one, and rolls back no secret', async () => {
    const { deploy, rotate, halt, run, values } = await openRolling()
    const [rotated, bad] = [await rotate(), await deploy({ workers: 'four' })]
    await halt()
    const { out, err } = await run(undoing)
    expect(out).toContain(
      `among these:\n  revision ${rotated}: "secrets/password"\n  revision ${bad}: "app/workers"\n`,
    )
    expect(out).not.toMatch(/metastore (undo|rollback)/)
    expect([err, await values()]).toEqual([expect.stringContaining('not undone'), ['four', 'new']])
  })

  test('offers the stable values after two bad deploys', async () => {
    const { deploy, halt, run, values } = await openRolling()
    await deploy({ workers: 'four' })
    await deploy({ workers: 'five', release: 2 })
    await halt()
    const command = /stored until revision \d+: metastore (rollback .*)/.exec(
      (await run(undoing)).out,
    )[1]
    expect(await values()).toEqual(['five', 'old'])
    await run(`${command} --yes`)
    expect(await values()).toEqual(['4', 'old'])
  })

  test('does not suspect a change that has been undone', async () => {
    const { deploy, rotate, halt, run } = await openRolling()
    await deploy({ workers: 'four' })
    await deploy({ workers: 4 })
    const rotated = await rotate()
    await halt()
    expect((await run('instances live/')).out).toContain(`undo ${rotated}\n`)
  })

  test('finds a deletion, although the stable state is compacted', async () => {
    const { client, compact, read, halt, run } = await openRolling()
    await compact()
    await client.delete('app/old')
    const { revision } = await read()
    for (const value of '123') await client.put('elsewhere', value)
    await halt()
    const { out, err } = await run(undoing)
    expect(out).toContain(`Undid revision ${revision} `)
    expect(err).toContain(`is of the change at revision ${revision}\n`)
  })

  test('points to the owner of a leased key', async () => {
    const { client, lease, halt, run } = await openRolling()
    await client.put('app/peer', 'bad', { lease })
    await halt()
    expect((await run('instances live/')).out).toContain('The key belongs to a lease')
  })
})

describe('the blame without a record', () => {
  test("believes what a sibling's report says has worked", async () => {
    const { good, deploy, rotate, read, report, fail, run, values } = await openPlain()
    const rotated = await rotate()
    await report('a', { running: await read() })
    await deploy({ workers: 'four', release: 2 })
    await report('a', {})
    await fail('b', good, rotated)
    await run(undoing)
    expect(await values()).toEqual(['4', 'new'])
  })

  test('finds the first failure in the earlier reports', async () => {
    const { deploy, rotate, fail, run, values } = await openPlain()
    const bad = await deploy({ workers: 'four', release: 2 })
    await fail('b', undefined, bad)
    await rotate()
    await fail('b', undefined, bad)
    await run(undoing)
    expect(await values()).toEqual(['4', 'new'])
  })

  test('lists changes that were only tried together', async () => {
    const { good, deploy, rotate, fail, run } = await openPlain()
    const rotated = await rotate()
    await deploy({ workers: 'four' })
    await fail('b', good, rotated)
    expect((await run('instances live/')).out).toContain('among these:')
  })

  test('suspects a later change if what failed first has been overwritten', async () => {
    const { good, deploy, fail, run } = await openPlain()
    const bad = await deploy({ workers: 'four' })
    await fail('b', good, bad)
    const later = await deploy({ release: 2 })
    await deploy({ workers: 5 })
    await fail('b', good, bad)
    expect((await run('instances live/')).out).toMatch(
      RegExp(`among these:\\n.*\\n  revision ${later}:`),
    )
  })

  test.each([
    ['a rollback', [{ workers: 'four' }, { workers: 5, release: 2 }, { workers: 'five' }]],
    ['an undo', [{ workers: 'four', release: 2 }, { workers: 5 }, { release: 'three' }]],
  ])(
    'lists the candidates if %s would remove a value that may be good',
    async (_, [first, ...later]) => {
      const { good, deploy, fail, run } = await openPlain()
      const cause = await deploy(first)
      await fail('b', good, cause)
      for (const settings of later) await deploy(settings)
      await fail('b', good, cause)
      const { out } = await run('instances live/')
      expect(out).toContain('among these:')
      expect(out).not.toMatch(/metastore (undo|rollback)/)
    },
  )
})

describe('--undo-on-reject', () => {
  test('undoes the change, and still fails', async () => {
    const { deploy, halt, run, values } = await openRolling()
    const bad = await deploy({ workers: 'four' })
    await halt()
    const { code, out } = await run(undoing)
    expect([code, await values()]).toEqual([1, ['4', 'old']])
    expect(out).toContain(`Undid revision ${bad} (new revision ${bad + 2})\n`)
  })

  test.each(['lost', 'inconclusive'])(
    'only prints the undo if the cause is "%s"',
    async (cause) => {
      const { deploy, halt, run, values } = await openRolling()
      const revision = await deploy({ workers: 5 })
      await halt(cause)
      expect((await run(undoing)).out).toContain(`To undo: metastore undo ${revision}\n`)
      expect(await values()).toEqual(['5', 'old'])
    },
  )

  test.each([
    ['undoes invalid settings', false, '4'],
    ['leaves settings that another version of the service runs with', true, 'four'],
  ])('%s without a trial', async (_, isAccepted, expected) => {
    const { good, deploy, read, report, run, values } = await openRolling()
    const cause = await deploy({ workers: 'four' })
    const rejected = { ...(await read()), key: 'app/workers', reason: 'is wrong', cause }
    await report('a', { running: good, rejected })
    if (isAccepted) await report('b', { running: await read() })
    expect((await run(undoing)).code).toBe(1)
    expect(await values()).toEqual([expected, 'old'])
  })

  test('leaves one of several revisions, even if an instance names its key', async () => {
    const { good, deploy, rotate, read, report, halt, run, values } = await openRolling()
    await rotate()
    const cause = await deploy({ workers: 'four' })
    const rejected = { ...(await read()), key: 'app/workers', reason: 'is wrong', cause }
    await report('a', { running: good, rejected })
    await halt()
    expect((await run(undoing)).out).toContain(`To undo: metastore undo ${cause}\n`)
    expect(await values()).toEqual(['four', 'new'])
  })

  test('leaves the stable values if an instance fails with them', async () => {
    const { client, deploy, read, record, fail, run, values } = await openRolling()
    const cause = await deploy({ workers: 5 })
    await record(await read())
    await client.delete('live/b')
    await fail('a', undefined, cause)
    expect(await run(undoing)).toMatchObject({
      code: 1,
      out: expect.stringContaining('These are the stable values'),
    })
    expect(await values()).toEqual(['5', 'old'])
  })

  test.each([
    ['changed', (client) => client.put('app/release', '3'), 'uncertain which change is bad'],
    ['rewritten', (client) => client.put('app/release', '2'), 'has been written since'],
    ['reverted', (client) => client.put('app/release', '1'), 'has been written since'],
    ['deleted', (client) => client.delete('app/release'), 'uncertain which change is bad'],
  ])('changes nothing if a key was %s since', async (_, write, problem) => {
    const { client, deploy, halt, run, values } = await openRolling()
    await deploy({ workers: 'four', release: 2 })
    await write(client)
    await halt()
    expect((await run(undoing)).err).toContain(problem)
    expect(await values()).toEqual(['four', 'old'])
  })

  test('changes nothing if a key changes at the last moment', async () => {
    const { client, deploy, halt, run, values } = await openRolling()
    await deploy({ workers: 'four', release: 2 })
    await halt()
    beforeNext('call', () => client.put('app/release', '3'), /\/Import$/)
    expect((await run(undoing)).err).toContain('has been written since')
    expect(await values()).toEqual(['four', 'old'])
  })

  test('leaves a change that another instance runs with', async () => {
    const { good, deploy, read, report, fail, run, values } = await openPlain()
    const cause = await deploy({ workers: 5 })
    await report('a', { running: await read() })
    await fail('b', good, cause)
    expect((await run(undoing)).err).toContain('uncertain which change is bad')
    expect(await values()).toEqual(['5', 'old'])
  })
})

describe('a user who may not read the secrets', () => {
  test('undoes its change after a secret has become stable', async () => {
    const { deploy, rotate, read, halt, restrict } = await openOwnService()
    await rotate()
    const stable = await read()
    const bad = await deploy({ workers: 'four' })
    await halt('failed', stable)
    const { out } = await (await restrict())(undoing)
    expect(out).toContain(`Undid revision ${bad} `)
  })

  test.each([
    ['was tried together with its change', 5, 'or earlier: keys under "secrets/"'],
    ['failed alone', 4, 'Cannot undo revision'],
  ])('undoes nothing if a secret %s', async (_, workers, advice) => {
    const { deploy, rotate, halt, restrict } = await openOwnService()
    await rotate()
    await deploy({ workers })
    await halt()
    const { out, err } = await (await restrict())(undoing)
    expect([out, err]).toEqual([
      expect.stringContaining(advice),
      expect.stringContaining('not undone'),
    ])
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
  const { client, read, report, run } = await openFleet(endpoint)
  const join = async (host, digit, own) => {
    const prefixes = ['app/', own]
    await report(host, { prefixes })
    const key = `live/.rollout/${digit.repeat(16)}/record`
    const stable = { id: 1, state: await read(prefixes) }
    await client.put(key, encodeRecord({ prefixes, stable, invited: [], wave: [] }))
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
