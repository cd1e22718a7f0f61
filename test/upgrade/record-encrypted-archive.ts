// Usage: npm run build && npx tsx test/upgrade/record-encrypted-archive.ts
// Records an encrypted continuous backup, with its throwaway key. Never record over a released version.
import { rmSync, writeFileSync } from 'node:fs'
import { generateBackupKey } from '../../src/archive/target/index.js'
import { currentFormat } from '../../src/base/formats.js'
import { archivedThrough } from '../support/archive-progress.js'
import { startMember } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'
import { FixtureClient } from './fixture-client.js'

await using folder = await temporaryFolder('fixture')
const [keyFile, dataDirectory] = [`${folder.path}/backup.key`, `${folder.path}/data`]
writeFileSync(keyFile, await generateBackupKey())
await using member = await startMember({
  engine: 'level',
  dataDirectory,
  flags: [
    `--backup-directory=${folder.path}/archive`,
    '--backup-continuous',
    `--backup-key-file=${keyFile}`,
  ],
})
using client = new FixtureClient(member.endpoint)
await archivedThrough(member.endpoint)
await client.put('key', 'hunter2')
await archivedThrough(member.endpoint)
await member.process.stop()
rmSync(dataDirectory, { recursive: true })
packFixture(`archive-encrypted-${currentFormat('archiveEncryption')}`, 'level', folder.path)
