import { expect, onTestFinished, test, vi } from 'vitest'
import { RemoteStore } from '../../../../src/client/transport/remote-store.js'
import { AuthService } from '../../../../src/wire/generated/services.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'

const tokens = '--issuer https://ci.example --claim'

/** ann owns a/ and has added a/ci. bob reads b/. Every password is "pw". */
async function start() {
  const auth = { users: { root: { password: 'pw' } }, bcryptCost: 4 }
  const server = await createMetastore({ auth })
  onTestFinished(() => server.close())
  const env = { ETCDCTL_ENDPOINTS: server.endpoints[0] }
  const run = (user: string, line: string, input = 'pw') =>
    runLine(`${line} --user ${user}:pw`, env, input)
  const must = async (user: string, line: string, input?: string) => {
    const result = await run(user, line, input)
    expect(result.code, `${line}: ${result.err}`).toBe(0)
    return result
  }
  const users = async (user = 'root') => JSON.parse((await must(user, 'user list --json')).out)
  await must('root', 'user add ann --own a/ --password-stdin')
  await must('root', 'user add bob --read b/ --password-stdin')
  await must('ann', 'user add a/ci --write a/prod/ --password-stdin')
  return { run, must, users, env }
}

test('a slip in the arguments is rejected', async () => {
  const { run } = await start()
  for (const [flags, text] of [
    ['--own a', 'use "a/"'],
    ['--own a --force', 'use "a/"'],
    ['--own / --all', 'use --admin'],
    ['--own __metastore/topics/', 'reserved'],
    ['--own a/ --admin', 'every key'],
    ['--claim a=1', 'needs --issuer'],
    ['--issuer https://ci.example', 'anyone with a token'],
    [`${tokens} aud=shop`, 'anyone with a token'],
    [`${tokens} ref=`, 'NAME=VALUE'],
    [`${tokens} a=1 --claim a=2`, 'is repeated'],
    [`${tokens} a=1 --password-stdin`, 'cannot be combined'],
    [`${tokens} a=1 --admin`, 'cannot log in with tokens'],
  ]) {
    const result = await run('root', `user add u ${flags}`)
    expect(result, flags).toEqual({ code: 2, out: '', err: expect.stringContaining(text) })
  }
})

test('an owner who oversteps is told what to do, also in a dry run', async () => {
  const { run, must, users } = await start()
  await must('root', 'user add a/shared --read b/ --password-stdin')
  await must('root', 'user add peer --own a/ --password-stdin')
  await must('root', 'user add wide --read= --all --password-stdin')
  const before = await users()
  for (const [user, line, text] of [
    ['ann', 'add bob --read b/x/', 'you own only "a/"; for read "b/x/", ask its owner'],
    ['ann', 'remove bob --read b/', 'you own only "a/"'],
    ['ann', 'add a/ci --read a --force', 'add the final slash: "a/"'],
    ['ann', 'add bob --own a/', 'such as "a/staging/"'],
    ['ann', 'add a/x --admin --password-stdin', 'only an administrator'],
    ['ann', 'add eve --read a/ --password-stdin', 'such as "a/eve"'],
    ['ann', `add bob ${tokens} a=1`, 'whose names begin with'],
    ['ann', 'passwd bob --password-stdin', 'whose names begin with'],
    ['ann', 'remove bob', 'add --read, --write or --own'],
    ['ann', 'remove a/none', 'does not exist'],
    ['ann', 'remove a/shared', 'has access beyond'],
    ['ann', 'passwd a/shared --password-stdin', 'has access beyond'],
    ['ann', 'remove a/ci --read a/x/', 'was not given read "a/x/"'],
    ['ann', 'remove peer --write a/', 'cannot revoke each other'],
    ['ann', 'remove wide --read a/', 'or a wider prefix; ask an administrator'],
    ['bob', 'add bob --write b/', '"bob" owns none'],
    ['root', 'add a/ci --read b/', '--trust-team'],
    ['root', 'add a/ci --own b/', '--trust-team'],
    ['root', 'add a/ci --admin', '--trust-team'],
  ]) {
    for (const flag of ['', ' --dry-run']) {
      const result = await run(user, `user ${line}${flag}`)
      expect(result, line).toEqual({ code: 1, out: '', err: expect.stringContaining(text) })
    }
  }
  expect(await users()).toEqual(before)
  await must('root', 'user add a/ci --read a/other/')
  await must('root', 'user add a/ci --read b/ --trust-team')
  await must('ann', 'user remove a/ci --write a/prod/')
})

test.for([
  ['--read b/', 0],
  ['--admin', 1],
])('an owner cannot take over a user while root adds it with %s', async ([flag, code]) => {
  const { run, users } = await start()
  const takeovers = []
  const { call } = RemoteStore.prototype
  using _spy = vi.spyOn(RemoteStore.prototype, 'call').mockImplementation(async function (...args) {
    const response = await call.apply(this, args)
    if (args[0] === AuthService.userAdd || args[1]?.create) {
      takeovers.push((await run('ann', 'user passwd a/new --password-stdin', 'mine')).code)
    }
    return response
  })
  const result = await run('root', `user add a/new ${flag} --password-stdin`)
  expect([result.code, takeovers]).toEqual([code, code === 0 ? [1] : []])
  expect((await users()).find(({ name }) => name === 'a/new')?.team).toBeUndefined()
})

test("an administrator named inside a team's prefix needs --trust-team once", async () => {
  const { run, must } = await start()
  expect((await run('root', 'user add a/ops --admin --password-stdin')).err).toContain('--trust')
  await must('root', 'user add a/ops --admin --password-stdin --trust-team')
  await must('root', 'user add a/ops --admin')
  await must('root', 'user add b/ops --admin --password-stdin')
})

test("another team's owner needs --trust-team too", async () => {
  const { run, must } = await start()
  await must('root', 'user add bob --own b/')
  const { err } = await run('bob', 'user add a/ci --read b/')
  expect(err).toContain('--trust-team')
  expect(err).not.toContain('"a/"')
  await must('bob', 'user add a/ci --read b/ --trust-team')
})

test("an owner's dry runs change nothing, and her commands do", async () => {
  const { must, users } = await start()
  for (const [line, preview] of [
    ['add a/eve --own a/dev/ --password-stdin', 'create user "a/eve": own "a/dev/"'],
    ['add bob --read a/', 'update user "bob": read "a/"'],
    ['remove bob --read a/', 'revoke read "a/" from user "bob"'],
    ['remove a/eve --own a/dev/', 'revoke own "a/dev/" from'],
    ['remove a/eve', 'remove user "a/eve"'],
  ]) {
    const before = await users()
    expect((await must('ann', `user ${line} --dry-run`)).out).toContain(`would ${preview}`)
    expect(await users()).toEqual(before)
    await must('ann', `user ${line}`)
    expect(await users()).not.toEqual(before)
  }
})

test('a user lists its own access, and an owner that to her prefix', async () => {
  const { must, users } = await start()
  await must('ann', 'user add bob --read a/')
  expect((await must('bob', 'user list')).out).toBe('NAME  ACCESS\nbob   read "a/", read "b/"\n')
  expect(await users('ann')).toEqual([
    { name: 'a/ci', permissions: [{ access: 'write', prefix: 'a/prod/' }], team: 'a/' },
    { name: 'ann', permissions: [{ access: 'write', prefix: 'a/' }], owns: ['a/'] },
    { name: 'bob', permissions: [{ access: 'read', prefix: 'a/' }] },
  ])
  expect((await must('root', 'user list')).out).toMatch(/^ann +user:ann +own "a\/"$/m)
})

test('claims replace a password or other claims, and a password replaces them', async () => {
  const { run, must, users, env } = await start()
  const first = await must('ann', `user add a/ci ${tokens} ref=a=b --claim id=1`)
  expect(first.err).toContain('replaces any password')
  expect((await run('a/ci', 'user list')).code).toBe(1)
  expect((await must('ann', `user add a/ci ${tokens} id=1 --claim ref=a=b`)).err).not.toContain(
    'replaces',
  )
  expect((await must('ann', `user add a/ci ${tokens} id=2`)).err).toContain('"id=1" and "ref=a=b"')
  expect((await users())[0].claims).toEqual({ id: '2' })
  expect((await run('root', 'user add a/ci --admin --trust-team')).err).toContain('user passwd')
  await must('root', 'user passwd a/ci --password-stdin')
  await must('ann', 'user passwd a/ci --password-stdin --dry-run')
  await must('a/ci', 'put a/prod/x 1')
  await must('ann', 'user passwd a/ci --password-stdin', 'new')
  expect((await runLine('get a/prod/x --user a/ci:new', env)).out).toBe('1')
})

test('a revocation fails if another grant gives the same access', async () => {
  const { run, must } = await start()
  await must('ann', 'user add a/ci --write a/')
  for (const flag of [' --dry-run', '']) {
    const { code, err } = await run('ann', `user remove a/ci --write a/prod/${flag}`)
    expect([code, err]).toEqual([1, expect.stringMatching(/still ha(s|ve) write "a\/"/)])
  }
})

test.each([' --own a/', ' --write a/', ''])(
  'user remove ann%s lists what remains',
  async (flags) => {
    const { run, must } = await start()
    await must('ann', 'user add bob --read a/x/')
    const { err } = await must('root', `user remove ann${flags}`)
    expect(err).toMatch(
      /remain in "a\/":\n +a\/ci +write "a\/prod\/"\n +bob +read "a\/x\/"\n.*user passwd/,
    )
    expect((await run('ann', 'user add bob --read a/')).code).toBe(1)
  },
)

test('a missing slash is named', async () => {
  const { run } = await start()
  expect(await run('root', 'user remove ann --own a')).toMatchObject({
    code: 2,
    err: expect.stringContaining('"a" does not; use "a/"'),
  })
  expect((await run('ann', 'user add a/ci --read a')).err).toContain(
    'use "a/", or add --force (as an owner, only inside your prefix)',
  )
})

test('an owner is told which rules she may change', async () => {
  const { run, must } = await start()
  for (const prefix of ['a/', 'b/']) {
    const { err } = await run('ann', `quota set ${prefix} --bytes 1MB`)
    expect(err).toContain('an owner of "a/" can change those of "a/b/", but not of "a/" itself')
  }
  await must('ann', 'quota set a/b/ --bytes 1MB')
})

test('an owner may still control a login that root has replaced', async () => {
  const { run, must } = await start()
  await must('root', 'user remove ann --own a/')
  await must('root', 'user passwd a/ci --password-stdin')
  for (const flags of ['--read b/', '--admin']) {
    const { err } = await run('root', `user add a/ci ${flags}`)
    expect(err).toContain('may control the login of "a/ci"')
  }
})
