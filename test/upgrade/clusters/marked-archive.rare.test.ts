// 0.8.0 is the only release whose restores add a key to their source.
import { appendFileSync, readdirSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { createSite, newKey, oldKey } from '../../archive/target/encryption/site.js'
import { archivedThrough } from '../../support/archive-progress.js'
import { entryPoint, startMember } from '../../support/member-process.js'
import { StartedProcess } from '../../support/started-process.js'
import { FixtureClient } from '../fixture-client.js'
import { builtRelease } from '../released-builds.js'

const old = `${await builtRelease('2896b61')}/dist/main.js`
const timeout = 30_000

test.for(['upgrade', 'append the key'])(
  'an archive that 0.8.0 has marked works again: %s',
  async (remedy) => {
    const { folder, directory } = await createSite()
    const key = `--backup-key-file=${folder}/backup.key`
    writeFileSync(`${folder}/backup.key`, oldKey)
    writeFileSync(`${folder}/all.key`, newKey + oldKey)
    const flags = [
      `--backup-directory=${directory}`,
      key,
      '--backup-continuous',
      '--backup-every=1s',
    ]
    const start = (program: string) =>
      startMember({ entryPoint: program, engine: 'level', dataDirectory: `${folder}/data`, flags })
    const run = async (program: string, ...words: string[]) => {
      const { code, output } = await StartedProcess.run({
        command: process.execPath,
        args: [program, ...words],
      })
      expect(code, output).toBe(0)
      return output
    }
    const write = async (endpoint: string, value: string) => {
      using client = new FixtureClient(endpoint)
      await client.put('key', value)
      await archivedThrough(endpoint)
    }
    await using locked = await start(old)
    await write(locked.endpoint, 'before')
    await expect
      .poll(() => readdirSync(`${directory}/continuous`), { timeout })
      .toContain('current')
    const source = [`--from=${directory}`, `--backup-key-file=${folder}/all.key`]
    await run(old, 'snapshot', 'restore', ...source, `--data-dir=${folder}/rehearsal`)
    await expect.poll(() => locked.process.output, { timeout }).toContain('keys do not match')

    if (remedy === 'upgrade') await locked.process.stop()
    else appendFileSync(`${folder}/backup.key`, newKey)
    await using upgraded = remedy === 'upgrade' ? await start(entryPoint) : undefined
    const member = upgraded ?? locked
    await write(member.endpoint, 'after')
    await member.process.stop()
    expect(await run(entryPoint, 'export', 'key', `--from=${directory}`, key)).toContain('after')
    await run(entryPoint, 'snapshot', 'list', directory, '--verify', key)
  },
)
