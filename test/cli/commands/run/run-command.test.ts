import { expect, test } from 'vitest'
import { buildEnvironment, layersOf } from '../../../../src/cli/commands/run/environment.js'
import { ProcessTree } from '../../../../src/cli/commands/run/process-tree.js'
import { readInvocation } from '../../../../src/cli/parsing/command-line.js'
import { Supervisor } from '../../../../src/settings/run/supervisor.js'
import { loadsCode } from '../../../../src/settings/run/unsafe-variables.js'
import { FakeClock } from '../../../support/fake-clock.js'

const parse = (words) => readInvocation({ words, environment: {}, readFile: () => '' })

test('arguments after -- are untouched, and flags repeat', () => {
  const program = ['app', '-name', 'x', '--debug', '-d', '--help', '--', '--prefix', '', '-h']
  const command = parse(['run', '--prefix', '', '--prefix=a,b/', '--', ...program])
  expect(command.operands).toEqual(program)
  expect(command.flags.prefix).toEqual(['', 'a,b/'])
  for (const words of [
    ['app', '--debug'],
    ['app', '--', 'x'],
  ]) {
    expect(() => parse(['run', '--prefix', 'a/', ...words])).toThrow('put -- before')
  }
})

test('folder markers and the keys of a longer prefix are left out of a layer', () => {
  const stored = (...keys) => keys.map((key) => ({ key: Buffer.from(key), value: Buffer.alloc(0) }))
  const layers = [stored('é/', 'é/2/port', 'é/db/', 'é/db/host'), stored('é/2/port')]
  const names = layersOf({ layers }, ['é/', 'é/2/']).map(({ entries }) =>
    entries.map(([key]) => key),
  )
  expect(names).toEqual([['db/host'], ['port']])
})

/** Each layer has the prefix `p/`. */
function environmentOf(layers, options = {}) {
  const entriesOf = (layer) =>
    Object.entries(layer).map(([key, value]) => [key, Buffer.from(value)])
  return Object.fromEntries(
    buildEnvironment(
      layers.map((layer) => ({ prefix: 'p/', entries: entriesOf(layer) })),
      { inherited: {}, allowed: [], isTyped: false, ...options },
    ),
  )
}

test('later prefixes override earlier ones and inherited variables, without credentials', () => {
  const names = 'USER PASSWORD AUTH_JWT_TOKEN CERT KEY FROM_USER TO_PASSWORD'.split(' ')
  const credentials = Object.fromEntries(names.map((name) => [`ETCDCTL_${name}`, 'secret']))
  const inherited = { ...credentials, A: 'inherited', PATH: '/bin' }
  expect(
    environmentOf([{ a: '\ufeff$x\n', 'db/host': '1' }, { 'db.host': '"2"' }], { inherited }),
  ).toEqual({ A: '\ufeff$x\n', a: '\ufeff$x\n', DB_HOST: '"2"', 'db.host': '"2"', PATH: '/bin' })
  expect(environmentOf([{ a: '"2"' }], { isTyped: true })).toEqual({ A: '2', a: '2' })
  expect(environmentOf([{ path: '/x' }], { allowed: ['PATH'] })).toEqual({ PATH: '/x', path: '/x' })
  expect(environmentOf([{ a: '\0' }, { a: 'fine' }])).toEqual({ A: 'fine', a: 'fine' })
})

test.each([
  [[{ TF_VAR_region: 'eu' }], { TF_VAR_region: 'eu', TF_VAR_REGION: 'eu' }],
  [[{ no_proxy: 'a', NO_PROXY: 'b' }], { no_proxy: 'a', NO_PROXY: 'b' }],
  [[{ NO_PROXY: 'b', no_proxy: 'a' }], { no_proxy: 'a', NO_PROXY: 'b' }],
  [[{ db_host: 'a' }, { 'db/host': 'b' }], { db_host: 'b', DB_HOST: 'b' }],
])('a key outside folders is also set as written: %j', (layers, expected) => {
  expect(environmentOf(layers)).toEqual(expected)
})

test('a key that a shell could not set is delivered too', () => {
  const layers = [{ '2fa': 'a', $schema: 'b', 'tabs/local news': 'c', 'x/é': '' }, { 'x/É': 'd' }]
  const upperCase = { '2FA': 'a', $SCHEMA: 'b', 'TABS_LOCAL NEWS': 'c', X_É: 'd' }
  expect(environmentOf(layers)).toEqual({ ...upperCase, '2fa': 'a', $schema: 'b' })
})

test.each([
  [{ 'a/b': '1', a_b: '2' }, /p\/a\/b.*p\/a_b/],
  [{ 'ld/preload': 'x' }, /p\/ld\/preload.*--allow-env LD_PRELOAD/],
  [{ npm_config_prefix: 'x' }, /--allow-env NPM_CONFIG_PREFIX/],
  [{ 'a=b': 'x' }, /p\/a=b.*rename the key/],
  [{ 'a\0': 'x' }, /without "=" or NUL/],
  [{ '': 'x' }, /would be empty/],
  [{ 'BASH_FUNC_ls%%': 'x' }, /can load code/],
  [{ '/a': 'x' }, /cannot start with "\/"/],
  [{ a: '"\\u0000"' }, /p\/a.*NUL/],
  [{ a: '"\\ud800"' }, /p\/a.*UTF-8/],
  [{ a: [0xff] }, /p\/a.*UTF-8/],
  [{ a: 'x'.repeat(131_070) }, /p\/a.*128 KiB/],
  [Object.fromEntries([...'abcdefghi'].map((key) => [key, 'x'.repeat(120_000)])), /1 MiB/],
])('unusable keys are rejected (%#)', (layer, message) => {
  expect(() => environmentOf([layer], { isTyped: true })).toThrow(message)
})

test.each([
  ['keep', { 'Db/max-size': '1', http_proxy: '[1]' }, { 'Db_max-size': '1', http_proxy: '[1]' }],
  [
    'spring',
    { 'db/max-size': '1', 'a[0].b': '2', l: '[1.10,{"x":null}]', e: '[]', s: '"[1]"' },
    { DB_MAXSIZE: '1', A_0_B: '2', L_0: '1.10', L_1_X: '', E: '', S: '[1]' },
  ],
  [
    'spring',
    { 'my-app/max_size': '1', 'my_app.minSize': '2', SERVER_PORT: '3', MY_HOSTS: '[{"a_b":4}]' },
    { MYAPP_MAXSIZE: '1', MYAPP_MINSIZE: '2', SERVER_PORT: '3', MY_HOSTS_0_AB: '4' },
  ],
  [
    'dotnet',
    { 'Log/Microsoft.Hosting': '"Debug"', 'A:B': '1', L: '[["a"],true]', E: '[]' },
    { 'Log__Microsoft.Hosting': 'Debug', A__B: '1', L__0__0: 'a', L__1: 'true' },
  ],
])('--names %s', (names, layer, expected) => {
  expect(environmentOf([layer], { names, isTyped: true })).toEqual(expected)
})

test('a later list replaces all of an earlier one, and .NET names override in any case', () => {
  const options = { names: 'dotnet', inherited: { DB__HOST: 'inherited' } }
  const layers = [
    { L: '[1,2]', E: '[1]', 'db/host': 'a' },
    { l: '[3]', E: '[]', 'Db/Host': 'b' },
  ]
  expect(environmentOf(layers, options)).toEqual({ l__0: '3', Db__Host: 'b' })
})

test.each([
  ['dotnet', { a: '1', A: '2' }, /collide/],
  ['spring', { l: '[1]', 'l/0': '2' }, /collide as L_0/],
  ['spring', { ld: '{"preload":"x"}' }, /--allow-env LD_PRELOAD/],
  ['spring', { l: '['.repeat(99) + ']'.repeat(99) }, /64 levels/],
])('--names %s rejects unusable keys (%#)', (names, layer, message) => {
  expect(() => environmentOf([layer], { names, isTyped: true })).toThrow(message)
})

test('variables that load code are told from ordinary settings', () => {
  const unsafe = `Path LD_AUDIT DYLD_INSERT_LIBRARIES BASH_ENV NODE_OPTIONS PYTHONPATH RUBYOPT PERL5OPT
    _JAVA_OPTIONS JAVA_TOOL_OPTIONS DOTNET_STARTUP_HOOKS PHPRC LUA_INIT GIT_SSH_COMMAND OPENSSL_CONF GCONV_PATH
    DOTNET_GCName DOTNET_GCPath RUBY_GC_LIBRARY GIT_CONFIG_KEY_0 GIT_EXEC_PATH GIT_DIR GIT_ASKPASS GIT_EDITOR`
  const ordinary =
    'NODE_ENV LDAP_URL DB_PATH PORT PYTHONUNBUFFERED GIT_SHA GITHUB_TOKEN CORS_ORIGIN DOTNET_gcServer GIT_BRANCH_FORMAT GIT_REPO_URL PERLIN_SEED BUNDLE_ID'
  expect(unsafe.split(/\s+/).filter((name) => !loadsCode(name))).toEqual([])
  expect(ordinary.split(' ').filter(loadsCode)).toEqual([])
})

/** Supervises fake programs with one variable, which exit only when told to. */
function supervise(onChange, hasUnsignaled = false) {
  const clock = new FakeClock()
  const [events, reports, applied] = [[], [], []]
  let exit = (_code) => {}
  const spawn = (environment) => {
    events.push(`start ${environment.get('A')}`)
    const exited = new Promise((resolve) => {
      exit = resolve
    })
    const signal = (name) => events.push(name)
    const terminate = async () => {
      signal('SIGTERM')
      await exited
    }
    return {
      exited,
      hasStarted: environment.get('A') !== 'unstartable',
      signal,
      forward: signal,
      terminate,
      hasUnsignaled,
      terminateDescendants: () => signal('descendants'),
      kill: () => signal('SIGKILL'),
    }
  }
  const report = (message) => reports.push(message)
  const onApplied = (environment) => applied.push(environment.get('A'))
  const supervisor = new Supervisor({
    clock,
    onChange,
    killTimeoutMs: 10_000,
    spawn,
    report,
    onApplied,
  })
  const offer = (value) => supervisor.offer(new Map([['A', value]]))
  offer('1')
  return {
    clock,
    events,
    reports,
    applied,
    supervisor,
    result: supervisor.run(),
    change(value, thenMs = 500) {
      offer(value)
      return clock.advance(thenMs)
    },
    exit(code) {
      exit(code)
      return clock.advance(0)
    },
  }
}

test('a burst restarts once, after the old program has exited, with the latest values', async () => {
  const { change, exit, events, result, clock } = supervise('restart')
  await change('2', 499)
  await change('3')
  await change('4')
  expect(events).toEqual(['start 1', 'SIGTERM'])
  await exit(143)
  await clock.advance(60_000)
  await exit(7)
  expect([events, await result]).toEqual([['start 1', 'SIGTERM', 'start 4'], 7])
})

test('changes that never pause restart after 5 s, and SIGKILL follows an ignored SIGTERM', async () => {
  const { change, events, clock } = supervise('restart')
  for (let count = 0; count < 50; count++) await change(`v${count}`, 100)
  await clock.advance(9999)
  expect(events).toEqual(['start 1', 'SIGTERM'])
  await clock.advance(1)
  expect(events.at(-1)).toBe('SIGKILL')
})

test('descendants get SIGTERM and a timeout of their own before SIGKILL', async () => {
  const { change, events, clock } = supervise('restart', true)
  await change('2')
  for (const [ms, last] of [
    [9999, 'SIGTERM'],
    [1, 'descendants'],
    [9999, 'descendants'],
    [1, 'SIGKILL'],
  ]) {
    await clock.advance(ms)
    expect(events.at(-1)).toBe(last)
  }
})

test('a change that is undone or withdrawn leaves the program alone', async () => {
  const { change, events, reports, supervisor, clock } = supervise('restart')
  await change('2', 100)
  await change('1')
  await change('3', 100)
  supervisor.withdraw()
  await clock.advance(60_000)
  expect([events, reports]).toEqual([['start 1'], []])
})

test.each(['before', 'during'])('SIGTERM %s a restart cancels it', async (when) => {
  const { change, exit, events, supervisor, result, clock } = supervise('restart')
  await change('2', when === 'before' ? 100 : 500)
  supervisor.receive('SIGTERM')
  await clock.advance(1000)
  await exit(3)
  expect([events, await result, clock.timerCount]).toEqual([['start 1', 'SIGTERM'], 3, 0])
})

test.each([
  [false, ['start 1', 'SIGTERM', 'terminate']],
  [true, ['start 1', 'SIGTERM', 'terminate', 'SIGKILL']],
])(
  'a stop waits for orphans, and kills them only on request (%s)',
  async (killsAfterStop, expected) => {
    const clock = new FakeClock()
    const events = ['start 1']
    let finish = () => {}
    const program = {
      exited: Promise.resolve(143),
      hasOrphans: true,
      forward: (signal) => events.push(signal),
      kill: () => events.push('SIGKILL'),
      terminate: () =>
        new Promise((resolve) => {
          events.push('terminate')
          finish = resolve
        }),
    }
    const options = { clock, onChange: 'restart', killTimeoutMs: 10_000, killsAfterStop }
    const supervisor = new Supervisor({ ...options, spawn: () => program, report: () => {} })
    const result = supervisor.run()
    supervisor.receive('SIGTERM')
    await clock.advance(0)
    await clock.advance(60_000)
    expect([events, await Promise.race([result, 'waiting'])]).toEqual([expected, 'waiting'])
    finish()
    expect(await result).toBe(143)
  },
)

test('a change is applied only once the new process has started', async () => {
  const { applied, change, exit } = supervise('restart')
  await change('2')
  await change('1')
  expect(applied).toEqual(['1'])
  await change('3')
  await exit(0)
  await change('unstartable')
  await exit(0)
  expect(applied).toEqual(['1', '3'])
})

test.each([
  ['none', ['1', '1']],
  [{ signal: 'SIGHUP' }, ['1', '2', '1']],
])('with the action %j, the changes 2 and 1 are applied as %j', async (onChange, expected) => {
  const { applied, change } = supervise(onChange)
  await change('2')
  await change('1')
  expect(applied).toEqual(expected)
})

test('a process tree remembers orphans, but not a later process with the same ID', () => {
  const row = (pid, parent, startTime = 'a') => ({ pid, parent, startTime })
  let table = [row(10, 5), row(11, 10), row(12, 11), row(20, 1)]
  const tree = new ProcessTree(() => table)
  expect([tree.update(10), tree.pids]).toEqual([[11], [11, 12]])
  table = [row(11, 1, 'b'), row(12, 1), row(13, 12)]
  expect([tree.update(undefined), tree.pids]).toEqual([[12], [12, 13]])
})

test('a process tree leaves out what ran before the program, and its children', () => {
  const row = (pid, parent, startTime = 'a') => ({ pid, parent, startTime })
  const table = [row(7, 1), row(8, 1, 'b'), row(9, 7), row(10, 1)]
  const tree = new ProcessTree(() => table, [row(7, 1), row(8, 1)])
  expect([tree.update(1), tree.pids]).toEqual([
    [8, 10],
    [8, 10],
  ])
})

test.each([
  ['none', ['start 1']],
  [{ signal: 'SIGHUP' }, ['start 1', 'SIGHUP', 'SIGHUP']],
])('--on-change %j keeps the program', async (onChange, expected) => {
  const { change, events } = supervise(onChange)
  for (const value of ['2', '2', '1']) await change(value)
  expect(events).toEqual(expected)
})

test('an altered variable is rejected unless a key replaces it', () => {
  const options = { inherited: { http_proxy: 'M\ufffdller' }, altered: ['http_proxy'] }
  expect(() => environmentOf([{ a: '1' }], options)).toThrow('not valid UTF-8: "http_proxy"')
  expect(environmentOf([{ http_proxy: 'a' }, { HTTP_PROXY: 'b' }], options).http_proxy).toBe('b')
})

test('a coordination key becomes no variable', () => {
  const lock = { key: Buffer.from('a/port'), value: Buffer.alloc(0), isCoordination: true }
  expect(layersOf({ layers: [[lock]] }, ['a/'])).toEqual([{ prefix: 'a/', entries: [] }])
})

test("another fleet's rollout state, which no schema checks, becomes no variable", () => {
  const keys = ['a/b/.rollout/0123456789abcdef/record', 'a/rollout/record']
  const layer = keys.map((key) => ({ key: Buffer.from(key), value: Buffer.from('1') }))
  const [{ entries }] = layersOf({ layers: [layer] }, ['a/'])
  expect(entries.map(([name]) => name)).toEqual(['rollout/record'])
})
