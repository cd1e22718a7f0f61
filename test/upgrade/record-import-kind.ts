// Usage: npm run build && npx tsx test/upgrade/record-import-kind.ts
// Records a killed member's data directory and a snapshot, with a key that 0.11.0 imported, one that
// this build imported, and an edit. All three revisions are compacted.
import { join } from 'node:path'
import { KvService } from '../../src/wire/generated/services.js'
import { startMember } from '../support/member-process.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'
import { FixtureClient } from './fixture-client.js'
import { builtRelease } from './released-builds.js'

await using folder = await temporaryFolder('fixture')
const options = { engine: 'level', dataDirectory: `${folder.path}/data` } as const
async function run({ endpoint }: { endpoint: string }, line: string, input = '') {
  const { code, err } = await runLine(line, { ETCDCTL_ENDPOINTS: endpoint }, input)
  if (code !== 0) throw new Error(err)
}

const entryPoint = join(await builtRelease('1ea095b'), 'dist', 'main.js')
await using released = await startMember({ ...options, entryPoint })
await run(released, 'import - --prefix a/', '{"old":1}')
await released.process.kill()

await using member = await startMember(options)
using client = new FixtureClient(member.endpoint)
await run(member, 'put a/edited 1 --reason hot')
await run(member, 'import - --prefix a/', '{"imported":1}')
await client.send(KvService.compact, { revision: await client.put('b', '1'), physical: true })
await run(member, `snapshot save ${folder.path}/saved.db`)
await member.process.kill()
packFixture('import-kind-1', 'level', folder.path)
