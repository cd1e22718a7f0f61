// 0.8.0 is the last release that knows nothing of abandoned archives.
import { mkdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { archivedThrough } from '../../support/archive-progress.js'
import { startMember } from '../../support/member-process.js'
import { runLine } from '../../support/run-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { FixtureClient } from '../fixture-client.js'
import { builtRelease } from '../released-builds.js'

const entryPoint = `${await builtRelease('2896b61')}/dist/main.js`

test('0.8.0 continues an abandoned archive, which is then restored automatically', async () => {
  await using folder = await temporaryFolder('upgrade')
  for (const name of ['old', 'new']) mkdirSync(`${folder.path}/${name}`)
  const start = (data: string, backup: string, options = {}) =>
    startMember({
      engine: 'level',
      dataDirectory: `${folder.path}/${data}`,
      flags: [
        `--backup-directory=${folder.path}/${backup}`,
        '--backup-continuous',
        '--restore-if-empty',
      ],
      ...options,
    })
  async function run(backup: string, value: string, logged: string, options = {}) {
    await using member = await start('data', backup, options)
    using client = new FixtureClient(member.endpoint)
    await client.put('key', value)
    await archivedThrough(member.endpoint)
    await waitFor(logged, () => member.process.output.includes(logged))
    await member.process.stop()
  }
  await run('old', 'first', 'saved backup')
  await run('new', 'second', 'marked the earlier backup as abandoned')
  await run('old', 'from 0.8.0', 'continuing the continuous backup', { entryPoint })
  await using restored = await start('empty', 'old')
  expect((await runLine('get key', { ETCDCTL_ENDPOINTS: restored.endpoint })).out).toContain(
    'from 0.8.0',
  )
})
