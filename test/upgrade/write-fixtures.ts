// Usage: npx tsx test/upgrade/write-fixtures.ts RELEASE PATH_OF_ITS_BUILT_CHECKOUT
import { join } from 'node:path'
import { freePort } from '../../src/testing/free-ports.js'
import { engineNames } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'

const [release, checkout] = process.argv.slice(2)

for (const engine of engineNames) {
  await using folder = await temporaryFolder('fixture')
  const url = `http://127.0.0.1:${await freePort()}`
  const post = async (path: string, body: object) => {
    const response = await fetch(`${url}/v3/${path}?utf8=1`, {
      method: 'POST',
      body: JSON.stringify(body),
    })
    if (!response.ok) throw new Error(await response.text())
  }
  const start = () =>
    StartedProcess.start({
      command: process.execPath,
      args: [join(checkout, 'dist', 'main.js'), '--engine', engine, '--data-dir', folder.path],
      env: { ETCD_LISTEN_CLIENT_URLS: url },
      readyText: 'ready to serve client requests',
    })

  // The first run's writes end up in the engine's files, the second run's in the WAL.
  const first = await start()
  await post('lease/grant', { ID: 1, TTL: 60 })
  await post('kv/put', { key: 'a', value: 'compacted' })
  await post('kv/put', { key: 'a', value: 'first' })
  await post('kv/put', { key: 'leased/1', value: 'one', lease: 1 })
  await post('kv/compaction', { revision: 3, physical: true })
  await first.stop()
  const second = await start()
  await post('lease/grant', { ID: 2, TTL: 600 })
  await post('kv/put', { key: 'a', value: 'second' })
  await post('kv/put', { key: 'leased/2', value: 'two', lease: 2 })
  await second.kill()
  packFixture(release, engine, folder.path)
}
