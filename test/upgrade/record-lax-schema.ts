// Usage: npm run build && npx tsx test/upgrade/record-lax-schema.ts
// Records two data directories with a schema for a URI: a lax one of 0.11.0, and one with exact formats.
import { join } from 'node:path'
import { RulesService } from '../../src/wire/generated/services.js'
import { entryPoint, startMember } from '../support/member-process.js'
import { bytes } from '../support/requests.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'
import { FixtureClient } from './fixture-client.js'
import { builtRelease } from './released-builds.js'

async function record(name: string, entryPoint: string, properties: object): Promise<void> {
  await using folder = await temporaryFolder('fixture')
  const dataDirectory = `${folder.path}/data`
  await using member = await startMember({ entryPoint, engine: 'level', dataDirectory })
  using client = new FixtureClient(member.endpoint)
  await client.put('p/n', '1')
  const files = [{ name: 'schema.json', json: JSON.stringify({ properties }) }]
  await client.send(RulesService.change, {
    prefix: bytes('p/'),
    setSchema: { files, expands: false, exactFormats: false },
  })
  await member.process.kill()
  packFixture(name, 'level', folder.path)
}

const url = { format: 'uri' }
const released = join(await builtRelease('1ea095b'), 'dist', 'main.js')
await record('lax-schema', released, { url, n: { type: 'integer', max: 5 } })
await record('exact-formats-1', entryPoint, { url })
