import { writeFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { connect } from '../../../../src/client.js'
import { encodeReport } from '../../../../src/settings/fleet/instance-report.js'
import { encodeRecord } from '../../../../src/settings/fleet/rollout-record.js'
import { entryPoint } from '../../../support/member-process.js'
import { runLine } from '../../../support/run-command.js'
import { serveMember } from '../../../support/served-member.js'
import { StartedProcess } from '../../../support/started-process.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { turnOnAuth } from '../../../support/users.js'

const stateAt = (revision) => ({ revision, marks: [{ keys: 1, modRevision: revision }] })

async function open() {
  const served = await serveMember('--listen-client-urls', 'http://127.0.0.1:0', '--bcrypt-cost=4')
  const client = connect(served.url)
  onTestFinished(() => client.close().then(() => served[Symbol.asyncDispose]()))
  const env = { ETCDCTL_ENDPOINTS: served.url }
  const launch = async (args: string[], readyText: string) => {
    const options = { command: process.execPath, args: [entryPoint, ...args], env, readyText }
    const started = await StartedProcess.start({ ...options, group: true })
    onTestFinished(() => started[Symbol.asyncDispose]())
    return started
  }
  return {
    served,
    client,
    launch,
    /** Sets `app/mode` to `one` in a process of its own, and returns once that is waiting. */
    async importing(...flags: string[]) {
      await using folder = await temporaryFolder('import-wait')
      const file = `${folder.path}/app.json`
      writeFileSync(file, '{"app":{"mode":"one"}}')
      return await launch(['import', file, '--wait', 'live/', ...flags], 'waiting')
    },
    deploy: (mode: string, flags: string) =>
      runLine(`import - ${flags}`, env, JSON.stringify({ mode })),
    report: (key: string, fields: object) =>
      client.put(key, encodeReport({ host: 'h', pid: 7, prefixes: ['app/'], ...fields }), {
        ttlSeconds: 600,
      }),
  }
}

test('deploys good and bad changes to two programs', async () => {
  const { client, launch, deploy } = await open()
  const run = 'run --prefix app/ --report live/ --on-change rolling --bake-time 200ms --ready true'
  const program = 'echo "mode $MODE"; [ "$MODE" = bad ] && exit 3; exec sleep 600'
  const wait = '--prefix app --wait live --expect 2'
  const first = deploy('one', wait)
  await expect.poll(() => client.get('app/mode')).toBe('one')
  const start = () => launch([...run.split(' '), '--', 'sh', '-c', program], 'mode one')
  const programs = await Promise.all([start(), start()])
  const having = (mode) => programs.filter(({ output }) => output.includes(`mode ${mode}`)).length
  expect(await first).toMatchObject({ code: 0, err: expect.stringContaining('waiting') })

  const good = await deploy('two', wait)
  expect(good).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^~ app\/mode .*\n0 added, 1 changed.*stable/s),
  })
  await expect.poll(() => having('two')).toBe(2)
  expect(await deploy('two', wait)).toMatchObject({ code: 0, err: '' })

  const bad = await deploy('bad', `${wait} --undo-on-reject --json`)
  const { revision, wait: waited } = JSON.parse(bad.out)
  expect([bad.code, waited.instances.length]).toEqual([1, 2])
  expect(bad.err).toMatch(new RegExp(`\\(revision ${revision}\\) was undone by revision \\d+\n$`))
  expect([await client.get('app/mode'), having('bad')]).toEqual(['two', 1])
  expect(await deploy('bad', `${wait} --keep-edits`)).toMatchObject({
    code: 1,
    err: expect.stringContaining('! app/mode was reverted when instances rejected this change'),
  })
  expect(await deploy('three', '--prefix app --keep-edits --dry-run')).toMatchObject({ code: 0 })
  expect((await deploy('two', wait)).code).toBe(0)

  for (const outcome of ['was written, and this command has not undone it', 'wrote nothing']) {
    expect(await deploy('bad', wait)).toEqual({
      code: 1,
      out: expect.stringContaining('exited with code 3'),
      err: expect.stringContaining(outcome),
    })
  }
})

test('an automatic undo that restores an edit is an edit', async () => {
  const { client, deploy, report } = await open()
  const running = stateAt(await client.put('app/mode', 'hot'))
  await report('live/a', { running })
  const deploying = deploy('bad', '--prefix app/ --wait live/ --undo-on-reject')
  await expect.poll(() => client.get('app/mode')).toBe('bad')
  const { revision: cause } = await client.lastChange('app/mode')
  const rejected = { ...stateAt(cause), key: 'app/mode', reason: 'is wrong', cause }
  await report('live/a', { running, rejected })
  expect((await deploying).err).toContain('was undone by')
  expect(await deploy('new', '--prefix app/ --keep-edits')).toMatchObject({
    code: 1,
    err: expect.stringContaining('app/mode was edited outside an import'),
  })
})

test.each([
  ['a mistyped prefix', '--prefix ap/', {}],
  ['a prefix that is too short', '--prefix app/', { prefixes: ['app/web/'] }],
  ['a longer key', '--prefix app/', { prefixes: ['app/mod'], exact: true }],
  ['a dry run', '--prefix ap/ --dry-run', {}],
])('writes nothing if no instance follows the keys: %s', async (_, flags, fields) => {
  const { client, deploy, report } = await open()
  await report('live/a', fields)
  expect(await deploy('one', `${flags} --wait live/ --timeout 1s`)).toEqual({
    code: 1,
    out: '',
    err: expect.stringMatching(/no instance follows .* follow "app\/.*\n.*nothing was imported\n$/),
  })
  expect(await client.list('ap')).toEqual([])
})

test('a dry run does not wait', async () => {
  const { client, deploy, report } = await open()
  await report('live/a', {})
  const { code, out } = await deploy('one', '--prefix app/ --wait live/ --dry-run --exit-code')
  expect([code, out]).toEqual([3, expect.stringContaining('nothing was written')])
  expect(await client.list('app/')).toEqual([])
})

test('writes for a fleet that is down, and fails if it stays so', async () => {
  const { client, deploy, report } = await open()
  await report('live/a', { prefixes: ['other/'] })
  const stable = { id: 1, state: { revision: 1, marks: [{ keys: 0, modRevision: 0 }] } }
  const record = encodeRecord({ prefixes: ['app/'], stable, invited: [], wave: [] })
  await client.put('live/.rollout/0123456789abcdef/record', record)
  const { code, err } = await deploy('one', '--prefix app/ --wait live/ --timeout 500ms')
  expect([code, err]).toEqual([1, expect.stringMatching(/timed out.*was written/s)])
  expect(await client.get('app/mode')).toBe('one')
})

test('an import that wrote nothing fails if its values are replaced during the wait', async () => {
  const { client, importing, report } = await open()
  await client.put('app/mode', 'one')
  await report('live/a', {})
  const waiting = await importing()
  // A key outside the file's folder does not count.
  await client.put('other', 'x')
  const revision = await client.put('app/mode', 'old')
  await report('live/a', { running: { revision, marks: [{ keys: 1, modRevision: revision }] } })
  expect((await waiting.ended).code).toBe(1)
  expect(waiting.output).toContain('metastore: "app/mode" changed during the wait')
})

test("an import that wrote nothing does not undo another client's change", async () => {
  const { client, importing, report } = await open()
  const running = stateAt(await client.put('app/mode', 'old'))
  await report('live/a', { running })
  const cause = await client.put('app/mode', 'one')
  const waiting = await importing('--undo-on-reject')
  const rejected = { ...stateAt(cause), key: 'app/mode', reason: 'is wrong', cause }
  await report('live/a', { running, rejected })
  expect((await waiting.ended).code).toBe(1)
  expect(waiting.output).toContain(`To undo: metastore undo ${cause}`)
  expect(await client.get('app/mode')).toBe('one')
})

test('writes nothing without the permissions that the wait needs', async () => {
  const { served, deploy, report } = await open()
  await report('all/a', { prefixes: [''] })
  await turnOnAuth(served.member.store)
  for (const [reports, problem] of [
    ['live/', 'cannot read the reports under "live/"'],
    ['all/', 'cannot check the instances'],
  ]) {
    const { code, err } = await deploy('one', `--prefix app/ --wait ${reports} --user ann:hers`)
    expect([code, err]).toEqual([1, expect.stringContaining(problem)])
    expect(err).toMatch(/needs read access.*\n.*nothing was imported/)
  }
  expect((await deploy('one', '--prefix app/ --user ann:hers')).out).toContain('1 added')
})

test('Ctrl-C ends the wait, and says that the import was written', async () => {
  const { importing } = await open()
  const flags = '--expect 4 --timeout 9m --undo-on-reject'
  const waiting = await importing(...flags.split(' '))
  process.kill(waiting.pid, 'SIGINT')
  expect(await waiting.ended).toEqual({ code: 1, signal: null })
  expect(waiting.output).toMatch(/SIGINT\n.*was written/)
  expect(waiting.output).toContain(`run: metastore instances live/ --wait ${flags}\n`)
})

test.each([
  '--expect 2',
  '--timeout 1s',
  '--undo-on-reject',
  '--wait',
  '--wait=',
  '--wait --prune',
  '--wait live/ --expect 0',
])('rejects %s', async (flags) => {
  const { code, err } = await runLine(`import - --prefix app/ ${flags}`, {}, 'not read')
  expect([code, err]).toEqual([2, expect.stringMatching(/--(wait|expect)/)])
})
