import { EventEmitter } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { runCommand } from '../../../../src/cli/command.js'
import { hasLeftCleanly, parseReport } from '../../../../src/settings/fleet/instance-report.js'
import { rejects, reportOf, runs } from '../../../settings/source/report-cases.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

async function start() {
  const server = await createMetastore()
  const folder = await temporaryFolder('report')
  const stops = []
  onTestFinished(async () => {
    await Promise.all(stops.map((stop) => stop()))
    await server[Symbol.asyncDispose]()
    await folder.remove()
  })
  const launch = (line, ...words) => {
    let err = ''
    const fake = Object.assign(new EventEmitter(), {
      argv: ['node', 'metastore', ...line.split(' '), ...words],
      env: { PATH: process.env.PATH, ETCDCTL_ENDPOINTS: server.endpoints.join() },
      stdout: { write: () => true },
      stderr: { write: (text) => (err += text), on: () => {} },
    })
    const ended = runCommand(fake).then((code) => ({ code, err }))
    const stop = () => {
      fake.emit('SIGTERM')
      return ended
    }
    stops.push(stop)
    return { ended, stop }
  }
  await server.client.put('web/port', '1')
  return { client: server.client, launch, file: `${folder.path}/out` }
}

const service = ['--ready=true', '--', process.execPath, '-e', 'setInterval(() => {}, 1000)']
const isRunning = ({ running }) => running

test('run reports a restart and a rejection, and deletes its report when it stops', async () => {
  const { client, launch } = await start()
  const { stop } = launch('run --prefix web/ --report instances/ --on-change restart', ...service)
  await reportOf(client, isRunning)
  const good = await client.put('web/port', '2')
  await reportOf(client, runs(good))
  const bad = await client.put('web/ld/preload', 'hunter2')
  const report = await reportOf(client, rejects(await client.put('web/port', '3')))
  expect(report).toMatchObject({ running: { revision: good }, rejected: { key: 'web/ld/preload' } })
  expect(report.rejected.reason).toMatch(new RegExp(`^LD_PRELOAD can load code.*revision ${bad}`))
  await client.delete('web/ld/preload')
  await reportOf(client, ({ running, rejected }) => running?.revision > bad && !rejected)
  await stop()
  expect(await client.list('instances/')).toEqual([])
})

test.each([
  ['run --prefix web/ --report instances/ --ready true -- sleep 600', true],
  ['run --prefix web/ --report instances/ --ready true --on-change rolling -- sleep 600', true],
  ['export web/ --format env --watch --report instances/ --output FILE', true],
  ['run --prefix web/ --report instances/ --ready true -- sh FILE', false],
])('%s announces a clean exit: %s', async (line, isClean) => {
  const { client, launch, file } = await start()
  if (!isClean) writeFileSync(file, `until [ -e ${file}.exit ]; do sleep 0.05; done; exit 3`)
  const { stop, ended } = launch(line.replace('FILE', file))
  await reportOf(client, isRunning)
  const [{ key }] = (await client.list('instances/')).filter(({ key }) => !key.includes('.rollout'))
  writeFileSync(`${file}.exit`, '')
  await (isClean ? stop() : ended)
  const { revision } = await client.range('instances/')
  const last = await client.get(key, { revision: revision - 1 })
  expect([await client.get(key), hasLeftCleanly(parseReport(last).report)]).toEqual([
    undefined,
    isClean,
  ])
})

test('run is behind during a restart, even if the change is undone', async () => {
  const { client, launch, file } = await start()
  // Says when it is ready, and then outlasts SIGTERM until it is told to exit.
  const script = `trap : TERM; touch ${file}; until [ -e ${file}.exit ]; do sleep 0.05; done; rm ${file}.exit`
  launch(
    'run --prefix web/ --report instances/ --on-change restart --kill-timeout 1m --ready true --',
    'sh',
    '-c',
    script,
  )
  await reportOf(client, isRunning)
  await expect.poll(() => existsSync(file)).toBe(true)
  await client.put('web/host', 'a')
  await reportOf(client, ({ running }) => !running)
  await client.delete('web/host')
  const waited = (timeout) => launch(`instances instances/ --wait --timeout ${timeout}`).ended
  expect(await waited('1s')).toMatchObject({ code: 1 })
  writeFileSync(`${file}.exit`, '')
  expect(await waited('1m')).toMatchObject({ code: 0 })
  writeFileSync(`${file}.exit`, '')
})

test('a failed start is rejected and not cached, and only rolling falls back to the cache', async () => {
  const { client, launch, file } = await start()
  const line = `run --prefix web/ --report instances/ --cache-file ${file} --on-change`
  const job = (action) => launch(line, action, '--', 'sh', '-c', '[ $PORT = 1 ] || exit 7').ended
  expect(await job('restart')).toEqual({ code: 0, err: '' })
  const cached = readFileSync(file, 'utf8')
  const bad = await client.put('web/port', 'hunter2')
  expect((await job('restart')).code).toBe(7)
  expect(JSON.stringify(await reportOf(client, rejects(bad)))).not.toContain('hunter2')
  expect((await job('none')).code).toBe(7)
  expect((await job('rolling')).code).toBe(0)
  expect(readFileSync(file, 'utf8')).toBe(cached)
})

test.each(['', ' --prefix base/'])('run%s --schema rejects before a restart', async (base) => {
  const { client, launch, file } = await start()
  await client.put('base/port', 'overridden')
  writeFileSync(`${file}.json`, '{"properties":{"port":{"type":"integer"}}}')
  const line = `run${base} --prefix web/ --report instances/ --on-change restart --schema`
  const { stop } = launch(line, `${file}.json`, ...service)
  await reportOf(client, isRunning)
  const report = await reportOf(client, rejects(await client.put('web/port', 'four')))
  expect(report).toMatchObject({ running: {}, rejected: { key: 'web/port' } })
  expect((await stop()).err).toMatch(/^metastore: keeping .*port" must be integer\n$/)
})

test('run does not report the fields inside a value', async () => {
  const { client, launch } = await start()
  launch('run --prefix web/ --typed --names spring --report instances/', ...service)
  await reportOf(client, isRunning)
  const bad = await client.put('web/users', '[{"hunter2":"admin","hunter-2":"guest"}]')
  const report = await reportOf(client, rejects(bad))
  expect(report.rejected.key).toBe('web/users')
  expect(JSON.stringify(report)).not.toContain('hunter2')
})

test('run without --on-change keeps following the keys, and keeps its revision', async () => {
  const { client, launch } = await start()
  launch('run --prefix web/ --report instances/', ...service)
  await reportOf(client, isRunning)
  const same = await client.put('web/port', '1')
  await reportOf(client, runs(same))
  await client.delete('web/port')
  const report = await reportOf(client, ({ rejected }) => rejected)
  expect(report).toMatchObject({ running: { revision: same }, rejected: { key: 'web/port' } })
})

test('export reports a failed check without its output, also at the start', async () => {
  const { client, launch, file } = await start()
  await client.put('web/port', 'hunter2')
  const line = 'export web/port --format raw --watch --report instances/ --output'
  const { stop } = launch(line, file, '--check', '! grep hunter "$METASTORE_FILE"')
  const first = await reportOf(client)
  expect([first.exact, first.running]).toEqual([true, undefined])
  expect(first.rejected.reason).toBe('--check exited with code 1')
  const good = await client.put('web/port', '2')
  expect((await reportOf(client, runs(good))).rejected).toBeUndefined()
  expect(readFileSync(file, 'utf8')).toBe('2')
  const bad = await client.put('web/port', 'hunter3')
  expect((await reportOf(client, rejects(bad))).rejected).toMatchObject({
    key: 'web/port',
    reason: `--check exited with code 1 (since revision ${bad})`,
  })
  expect((await stop()).code).toBe(0)
  expect(await client.list('instances/')).toEqual([])
})

test('export rejects a change whose reload fails, until a retry succeeds', async () => {
  const { client, launch, file } = await start()
  const line = 'export web/port --format raw --watch --report instances/ --output'
  launch(line, file, '--reload', `grep -q 1 ${file} || [ -e ${file}.ok ]`)
  await reportOf(client, isRunning)
  const cause = await client.put('web/port', '2')
  expect((await reportOf(client, rejects(cause))).rejected).toMatchObject({
    key: 'web/port',
    reason: `--reload exited with code 1 (since revision ${cause})`,
  })
  writeFileSync(`${file}.ok`, '')
  expect((await reportOf(client, runs(cause))).rejected).toBeUndefined()
})

test('export reports keys that the format cannot hold, without a part of the value', async () => {
  const { client, launch, file } = await start()
  launch('export web/ --format toml --typed --watch --report instances/ --output', file)
  await reportOf(client, isRunning)
  const bad = await client.put('web/port', '{"hunter2":1,"hunter2":null}')
  expect((await reportOf(client, rejects(bad))).rejected).toMatchObject({
    key: 'web/port',
    reason: `the format cannot hold the keys; see the log (since revision ${bad})`,
  })
})

test.each([
  ['run --prefix web/ --report web/instances/ -- true', 'overlaps the watched prefix "web/"'],
  ['run --prefix web- --report web-instances/ -- true', 'overlaps the watched prefix "web-"'],
  ['run --prefix web/ --report= -- true', '--report: must not be empty'],
  ['run --prefix web/ --on-change rolling -- true', 'rolling requires --report'],
  ['run --prefix web/ --job -- true', '--job requires --on-change rolling'],
  ['run --prefix web/ --bake-time 1m -- true', '--bake-time requires --on-change rolling'],
  ['run --prefix web/ --bake-time soon -- true', '--bake-time: '],
  ['run --prefix web/ --bake-time 0s -- true', '--bake-time'],
  ['run --prefix web/ --ready= -- true', '--ready: must not be empty'],
  ['run --prefix web/ --ready-timeout 1s -- true', '--ready-timeout requires --ready'],
  ['run --prefix web/ --ready true --ready-timeout 0s -- true', '--ready-timeout'],
  ['run --prefix web/ --schema FILE -- true', 'ENOENT'],
  ['export web/ --report instances/', '--report requires --watch'],
  ['export web/ --watch --report web/instances/ --output FILE', 'overlaps the watched prefix'],
  ['export web/port --format raw --watch --report web/ --output FILE', 'overlaps the watched key'],
])('%s is rejected', async (line, message) => {
  const { launch, file } = await start()
  const { code, err } = await launch(line.replace('FILE', file)).ended
  expect([code > 0, err]).toEqual([true, expect.stringContaining(message)])
})

test('instances --wait follows the reports of run and export', async () => {
  const { client, launch, file } = await start()
  launch('run --prefix web/ --report instances/ --on-change restart', ...service)
  launch('export web/ --format env --watch --report instances/ --output', file)
  await expect.poll(() => client.list('instances/')).toHaveLength(2)
  const waited = () => launch('instances instances/ --wait').ended
  await client.put('web/host', 'a')
  await client.delete('web/port')
  expect(await waited()).toMatchObject({ code: 0 })
  expect(readFileSync(file, 'utf8')).toBe('HOST=a\n')
  await client.put('web/ld/preload', 'x')
  expect(await waited()).toEqual({ code: 1, err: expect.stringContaining('rejected by 1 of 2') })
})
