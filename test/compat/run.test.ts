import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { connect } from '../../src/client.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { ClusterProcesses } from '../support/cluster-processes.js'
import { entryPoint, startEtcd } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { systemPython } from './require-etcd.js'

// `metastore run` with a Python service. A second instance would fail to bind the port.

const service = `
import os, signal, socketserver
class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        while self.rfile.readline().strip(): pass
        self.wfile.write(b'HTTP/1.0 200 OK\\r\\n\\r\\n' + os.environb[b'DB_HOST'])
socketserver.TCPServer.allow_reuse_address = True
server = socketserver.TCPServer(('127.0.0.1', int(os.environ['PORT'])), Handler)
signal.signal(signal.SIGUSR1, lambda *_: os.write(1, b'got USR1\\n'))
print('serving', os.environ['DB_HOST'], flush=True)
server.serve_forever()
`

const runArguments = (endpoints, flags) => [
  entryPoint,
  'run',
  '--endpoints',
  endpoints.join(),
  '--prefix',
  'web/',
  ...flags,
]

async function startService(endpoints, flags, wrapper = []) {
  const [port] = await freePorts(1)
  const program = [...wrapper, systemPython, '-c', service]
  const run = await StartedProcess.start({
    command: process.execPath,
    args: runArguments(endpoints, ['--on-change', 'restart', ...flags, '--', ...program]),
    env: { PORT: `${port}` },
    readyText: 'serving',
  })
  const prints = (text) => waitFor(text, () => run.output.includes(text))
  return {
    run,
    prints,
    async serves(host) {
      await prints(`serving ${host}`)
      expect(await (await fetch(`http://127.0.0.1:${port}`)).text()).toBe(host)
    },
    [Symbol.asyncDispose]: () => run.stop(),
  }
}

test('a service follows changes through a leader kill, and starts from the cache in an outage', async () => {
  await using folder = await temporaryFolder('run')
  const flags = ['--election-timeout', '500', '--heartbeat-interval', '50']
  await using cluster = await ClusterProcesses.start({
    engine: 'level',
    folder: folder.path,
    flags,
  })
  await using client = connect([...cluster.endpoints])
  await client.put('web/db/host', 'one')
  const cache = ['--cache-file', `${folder.path}/cache`, '--ready', 'true']
  await using first = await startService(cluster.endpoints, cache)
  const leader = (await client.status()).members.find(({ role }) => role === 'leader')
  await cluster.kill(cluster.specs.find(({ name }) => name === leader.name))
  await client.get('web/db/host')
  await client.put('web/db/host', 'two')
  await first.serves('two')
  await waitFor('the cache', () => existsSync(cache[1]) && readFileSync(cache[1]).includes('"two"'))

  for (const spec of cluster.running) await cluster.kill(spec)
  await first.serves('two')
  await using second = await startService(cluster.endpoints, [...cache, '--command-timeout=300ms'])
  await second.serves('two')
  await Promise.all(cluster.specs.map((spec) => cluster.start(spec)))
  await client.put('web/db/host', 'three')
  await Promise.all([first.serves('three'), second.serves('three')])
  expect(first.run.output.match(/serving \w+/g)).toHaveLength(3)
  expect(second.run.output.match(/serving \w+/g)).toHaveLength(2)
  first.run.stop('SIGUSR1')
  await first.prints('got USR1')
  expect(first.run.output).not.toContain('Debugger')
  expect(await first.run.stop()).toEqual({ code: 143, signal: null })
})

test('with etcd: exit codes, and a restart of a service behind a shell', async () => {
  await using folder = await temporaryFolder('run')
  await using etcd = await startEtcd({ dataDirectory: `${folder.path}/etcd` })
  await using client = connect(etcd.endpoint)
  await client.put('web/db/host', 'one')
  writeFileSync(`${folder.path}/text`, '')
  const run = (...program) =>
    StartedProcess.run({
      command: process.execPath,
      args: runArguments([etcd.endpoint], ['--', ...program]),
    })
  expect(
    await Promise.all([
      run('sh', '-c', 'echo "$DB_HOST $0"; exit 7', '$DB_HOST'),
      run(`${folder.path}/text`),
      run(`${folder.path}/missing`),
    ]),
  ).toMatchObject([{ code: 7, output: 'one $DB_HOST\n' }, { code: 126 }, { code: 127 }])

  // Only the first instance has a shell as its parent, which does not pass SIGTERM on.
  const wrapper = ['sh', '-c', '[ "$DB_HOST" = one ] || exec "$@"; "$@"; exit', 'sh']
  await using wrapped = await startService([etcd.endpoint], [], wrapper)
  await client.put('web/node/options', '--inspect')
  await wrapped.prints('--allow-env NODE_OPTIONS')
  await client.deletePrefix('web/')
  await wrapped.prints('"web/": the prefix has no keys')
  await wrapped.serves('one')
  await client.put('web/db/host', 'two')
  await wrapped.serves('two')

  const stopped = await startService([etcd.endpoint], [], ['sh', '-c', '"$@"; exit', 'sh'])
  expect(await stopped.run.stop()).toEqual({ code: 143, signal: null })
  await expect(stopped.serves('two')).rejects.toThrow('fetch failed')
})

test('with no keys, a program starts from a cache that has some, but not from a damaged one', async () => {
  await using folder = await temporaryFolder('run')
  await using etcd = await startEtcd({ dataDirectory: `${folder.path}/etcd` })
  await using client = connect(etcd.endpoint)
  const cache = `${folder.path}/cache`
  const args = runArguments(
    [etcd.endpoint],
    ['--cache-file', cache, '--', 'sh', '-c', 'echo "[$DB_HOST]"'],
  )
  const run = async () => (await StartedProcess.run({ command: process.execPath, args })).output
  await client.put('web/db/host', 'one')
  await run()
  await client.deletePrefix('web/')
  expect(await run()).toContain('[one]')
  writeFileSync(cache, '')
  expect(await run()).toMatch(/the prefix has no keys[^[]*$/)
})
