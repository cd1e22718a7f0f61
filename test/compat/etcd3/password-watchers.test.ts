import { once } from 'node:events'
import { Etcd3 } from 'etcd3'
import { expect, onTestFinished, test } from 'vitest'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { startEtcd, startMember } from '../../support/member-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

test.for(['metastore', 'etcd'])("a restart of %s ends a password user's watchers", async (kind) => {
  await using folder = await temporaryFolder('password-watchers')
  const [port, dataDirectory] = [await freePort(), `${folder.path}/data`]
  const hosts = `127.0.0.1:${port}`
  const spec = { name: 'default', endpoint: hosts, peerUrl: `http://127.0.0.1:${await freePort()}` }
  const start = () =>
    kind === 'etcd'
      ? startEtcd({ dataDirectory, spec })
      : startMember({ engine: 'level', dataDirectory, port })
  const connect = (auth?: { username: string; password: string }) => {
    const client = new Etcd3({ hosts, auth })
    onTestFinished(() => client.close())
    return client
  }
  await using first = await start()
  const anonymous = connect()
  await (await anonymous.user('root').create('secret')).addRole('root')
  await anonymous.auth.authEnable()
  const login = { username: 'root', password: 'secret' }
  const old = connect(login)
  const failed = once(await old.watch().key('port').create(), 'error')

  // A token survives if the restart replays its login, which a later stored write prevents.
  await old.put('other').value('')
  await first.process.stop()
  await using _second = await start()
  expect((await failed)[0].message).toContain('invalid auth token')

  const client = connect(login)
  const watcher = await client.watch().key('port').create()
  const changed = once(watcher, 'put')
  await client.put('port').value('8080')
  expect(String((await changed)[0].value)).toBe('8080')
  await watcher.cancel()
})
