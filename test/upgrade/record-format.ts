// Usage: npm run build && npx tsx test/upgrade/record-format.ts NAME
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { formatFixtures } from './releases.js'
import { writeFixtures } from './write-fixtures.js'

const [name = '', ...rest] = process.argv.slice(2)
if (!formatFixtures.includes(name) || rest.length > 0) {
  console.error('usage: record-format.ts NAME (listed in formatFixtures, in releases.ts)')
  process.exit(2)
}

await writeFixtures(name, join(import.meta.dirname, '..', '..'), 0)
execFileSync('npx', ['biome', 'format', '--write', import.meta.dirname], { stdio: 'inherit' })
console.log(`Recorded ${name}. Run "npm test", then commit test/upgrade.`)
