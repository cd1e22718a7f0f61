// Usage: npx tsx test/upgrade/record-shared-cache.ts
// Records the cache of 0.11.0's `run`, and the optional fields that 0.12.0 adds to that file.
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { Metastore } from '../../src/embed/metastore.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'
import { builtRelease } from './released-builds.js'
import { cacheAt, stableKeys, untriedKeys } from './shared-cache.js'

const main = join(await builtRelease('1ea095b'), 'dist', 'main.js')
await using folder = await temporaryFolder('fixture')
await using server = await Metastore.create({})
const pathOf = (name: string) => join(folder.path, name)

await server.client.put('web/a', 'old')
const flags = 'run --prefix web/ --report live/ --on-change rolling --cache-file'.split(' ')
const script = `until [ -f "$0" ]; do sleep 0.1; done; echo cached; exec sleep 600`
await using run = await StartedProcess.start({
  command: process.execPath,
  args: [main, ...flags, pathOf('released'), '--', 'sh', '-c', script, pathOf('released')],
  env: { ETCDCTL_ENDPOINTS: server.endpoints.join() },
  readyText: 'cached',
})
await run.stop()

await cacheAt(pathOf('rolling'), 'rolling').write(stableKeys)
copyFileSync(pathOf('rolling'), pathOf('shared'))
await cacheAt(pathOf('shared'), 'plain').write(untriedKeys)
packFixture('shared-cache-0.12.0', 'client', folder.path)
