// Usage: npx tsx test/upgrade/record-released-rollout.ts
// Records what 0.10.0's `run` leaves: its record at three moments, and its cache during a trial.
import { copyFileSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Metastore } from '../../src/embed/metastore.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { packFixture } from './fixture.js'
import { builtRelease } from './released-builds.js'

const main = join(await builtRelease('4d2bd06'), 'dist', 'main.js')
await using folder = await temporaryFolder('fixture')
await using scratch = await temporaryFolder('cache')
await using server = await Metastore.create({})
const cache = join(scratch.path, 'cache')

/** Saves the record under `name`, once it has that field. */
async function save(name: string, field: RegExp): Promise<void> {
  const isSaved = async () => {
    const entries = await server.client.list('live/.rollout/')
    const text = entries.find(({ key }) => key.endsWith('/record'))?.value ?? ''
    writeFileSync(join(folder.path, name), text)
    return field.test(text)
  }
  await waitFor(name, isSaved, 90_000)
}

await server.client.put('web/a', 'old')
const flags = 'run --prefix web/ --report live/ --on-change rolling --ready true --min-ready 1s'
const script = 'echo started; [ $A = bad ] && exit 3; exec sleep 600'
await using run = await StartedProcess.start({
  command: process.execPath,
  args: [main, ...flags.split(' '), '--cache-file', cache, '--', 'sh', '-c', script],
  env: { ETCDCTL_ENDPOINTS: server.endpoints.join() },
  readyText: 'started',
})
await save('worked', /"worked":\[\{/)
await save('good', /"good"/)
await server.client.put('web/a', 'new')
await waitFor('the cache', async () => (await readFile(cache, 'utf8')).includes('"earlier"'))
copyFileSync(cache, join(folder.path, 'cache'))
await server.client.put('web/a', 'bad')
await save('verdict', /"verdict"/)
await run.stop()
packFixture('rollout-0.10.0', 'client', folder.path)
