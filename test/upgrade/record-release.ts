// Usage: npm run record-release -- COMMIT
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isOlder } from '../../src/base/version.js'
import { readRecording, recordManual } from './manual/recording.js'
import { builtRelease } from './released-builds.js'
import { appendRelease, releases } from './releases.js'
import { checkpointWaitMs, writeFixtures } from './write-fixtures.js'

const [hash = '', ...rest] = process.argv.slice(2)
if (!/^[0-9a-f]{7,40}$/.test(hash) || rest.length > 0) {
  console.error('usage: npm run record-release -- COMMIT (a hash of 7 to 40 hex digits)')
  process.exit(2)
}
const commit = hash.slice(0, 7)

console.log(`Building ${commit}`)
const checkout = await builtRelease(hash)
const { version } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'))
if (!isOlder(version, readRecording().version)) {
  console.log('Recording what its manual shows')
  await recordManual(version, checkout)
}
console.log('Writing its fixtures; this waits five minutes for a lease checkpoint')
await writeFixtures(commit, checkout, checkpointWaitMs)
if (!releases.some((release) => release.commit === commit)) {
  appendRelease({ commit, version })
}
execFileSync('npx', ['biome', 'format', '--write', import.meta.dirname], { stdio: 'inherit' })
console.log(`Recorded ${commit}. Run "npm test", then commit test/upgrade.`)
