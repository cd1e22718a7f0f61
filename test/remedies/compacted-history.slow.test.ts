// Follows the errors of `undo` and `rollback` on compacted history.

import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { createCluster, sourced } from '../support/init-cluster.js'
import { runLine } from '../support/run-command.js'
import { waitFor } from '../support/wait-for.js'
import { type Remedy, remedyIn } from './printed.js'

test('the printed commands bring compacted values back from the backup', async () => {
  const cluster = await createCluster(['a'], {})
  await cluster.start('a', '--backup-segment-interval=1s')
  const run = (line: string) => cluster.as('admin', line)
  const put = async (words: string) => JSON.parse(await run(`put ${words} --json`)).revision
  const values = async () => (await run('get app/ --prefix')).trim().replaceAll('\n', ' ')
  const isArchived = (text: string) =>
    waitFor(text, async () => (await run(`export app/ --from ${cluster.backupUrl}`)).includes(text))
  await put('app/port first')
  await isArchived('first')
  const good = await put('app/port 80')
  const [{ time }] = JSON.parse(await run('history app/port --limit 1 --json'))
  await waitFor('a later time', () => Date.now() > Date.parse(time))
  const bad = await put('app/port 81')
  const last = await put('app/port2 added')
  await isArchived('added')
  expect(await run(`compact ${last} --yes --force --json`)).toContain('"changed":true')
  const errorOf = async (line: string) =>
    (await run(`${line} --yes`)).replaceAll(/^metastore: /gm, '')
  const stepsOf = ({ commands }: Remedy) =>
    commands.map((command) =>
      command
        .replace('metastore ', '')
        .replace('BACKUP_URL', cluster.backupUrl)
        .replace('PREFIX', 'app/')
        .replaceAll(/(?<=output |import |< )old\S*/g, cluster.path),
    )

  const error = await errorOf(`rollback app/port --exact --to ${good}`)
  const [readKey, putKey] = stepsOf(remedyIn(error, 'put-key-from-backup'))
  expect(await run(readKey)).toContain('updated')
  const [line, file] = putKey.split(' < ')
  await runLine(line, sourced('sh', cluster.path('admin/env')), readFileSync(file, 'utf8'))
  expect(await values()).toBe('app/port 80 app/port2 added')

  for (const failing of [
    `undo ${bad}`,
    `rollback app/ --to ${good}`,
    `rollback app/ --to ${time}`,
  ]) {
    await put('app/port 81')
    await put('app/port2 added')
    const [read, preview] = stepsOf(remedyIn(await errorOf(failing), 'import-prefix-from-backup'))
    await run(read)
    expect(await run(preview)).toContain('0 added, 1 changed, 1 deleted')
    await run(preview.replace(' --dry-run', ''))
    expect(await values(), failing).toBe('app/port 80')
  }

  expect(await run('undo 1000 --yes')).toMatch(/^metastore: .*after the current revision[^\n]*\n$/)
}, 60_000)
