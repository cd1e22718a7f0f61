import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { connectStore } from '../../src/client/index.js'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { entryPoint, startEtcd, startMember } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'

const nginx = '/usr/sbin/nginx'

test.each(['metastore', 'etcd'])('export --watch keeps nginx current from %s', async (kind) => {
  await using folder = await temporaryFolder('nginx')
  const dataDirectory = join(folder.path, 'data')
  await using server = await (kind === 'etcd'
    ? startEtcd({ dataDirectory })
    : startMember({ engine: 'memory', dataDirectory }))
  const store = connectStore([server.endpoint], {})
  using _ = { [Symbol.dispose]: () => store.close() }
  const put = (value: string) =>
    store.put({ key: Buffer.from('nginx.conf'), value: Buffer.from(value) })
  const address = `127.0.0.1:${await freePort()}`
  const temporaryPaths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
    .map((name) => `${name}_temp_path ${folder.path}/temp;`)
    .join('')
  writeFileSync(join(folder.path, 'listen.conf'), `listen ${address};`)
  const config = (text: string) =>
    `pid ${folder.path}/pid; error_log stderr notice; events {} http { access_log off; ` +
    `${temporaryPaths} server { include listen.conf; return 200 "${text}"; } }`
  const serves = (text: string) =>
    waitFor(`nginx to serve ${text}`, async () => {
      const response = await fetch(`http://${address}`, { headers: { connection: 'close' } })
      return (await response.text()) === text
    })
  const file = join(folder.path, 'nginx.conf')
  writeFileSync(file, config('initial'))
  const web = await StartedProcess.start({
    command: nginx,
    args: ['-e', 'stderr', '-c', file, '-g', 'daemon off;'],
    readyText: 'start worker process',
  })
  // SIGKILL would leave the worker running.
  await using __ = { [Symbol.asyncDispose]: async () => void (await web.stop()) }

  await put(config('first'))
  await using watch = await StartedProcess.start({
    command: process.execPath,
    args: [
      [entryPoint, 'export', 'nginx.conf', '--format', 'raw', '--output', file, '--watch'],
      ['--check', `${nginx} -e stderr -t -c "$METASTORE_FILE"`],
      ['--reload', `${nginx} -e stderr -s reload -c "$METASTORE_FILE"`],
      ['--endpoints', server.endpoint],
    ].flat(),
    readyText: 'reloaded',
  })
  await serves('first')
  await put('nonsense;')
  await waitFor('the failed check', () => watch.output.includes('unknown directive "nonsense"'))
  expect(readFileSync(file, 'utf8')).toBe(config('first'))
  await put(config('second'))
  await serves('second')
  expect((await watch.stop()).code).toBe(0)
})
