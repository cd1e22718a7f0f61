// Usage: npx tsx test/upgrade/record-crash-note.ts
// Records a crash note, and a rollout record with `readyAttempts`.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CrashNote, noteFileBeside } from '../../src/client/config/crash-note.js'
import { type Candidate, encodeRecord } from '../../src/client/rollout/state/rollout-record.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'
import { recordOnTrial } from './rollout-contents.js'

await using folder = await temporaryFolder('fixture')
writeFileSync(join(folder.path, 'record'), encodeRecord(recordOnTrial))
const note = new CrashNote(noteFileBeside(join(folder.path, 'cache')), recordOnTrial.prefixes)
note.leave(recordOnTrial.candidate as Candidate)
packFixture('crash-note', 'client', folder.path)
