// Usage: npx tsx test/upgrade/record-rollout.ts
// Records a rollout state key and a rolling instance's report that have every field.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { encodeReport } from '../../src/settings/fleet/instance-report.js'
import { encodeRecord } from '../../src/settings/fleet/rollout-record.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'
import { rolloutFixtures } from './rollout-contents.js'

const { name, record, report } = rolloutFixtures.at(-1)
await using folder = await temporaryFolder('fixture')
writeFileSync(join(folder.path, 'record'), encodeRecord(record))
writeFileSync(join(folder.path, 'report'), encodeReport(report))
packFixture(name, 'client', folder.path)
