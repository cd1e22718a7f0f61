// Follows the advice and the guide for compacted history.

import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { read } from '../docs/pages.js'
import { createCluster, sourced } from '../support/init-cluster.js'
import { runLine } from '../support/run-command.js'
import { waitFor } from '../support/wait-for.js'
import { type Remedy, remedyIn } from './printed.js'

test('the printed commands bring compacted values back from the backup', async () => {
  const cluster = await createCluster(['a'], {})
  await cluster.start('a', '--backup-segment-interval=1s')
  const env = sourced('sh', cluster.path('admin/env'))
  const run = (line: string) => cluster.as('admin', line)
  const runOut = async (line: string | string[]) => {
    const { code, out, err } = await runLine(line, env)
    expect(code, err).toBe(0)
    return out
  }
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
  for (const line of [
    `rollback app/port --exact --to ${good} --yes`,
    `diff app/port --since ${good}`,
    'history app/port',
  ]) {
    const [list] = stepsOf(remedyIn(await run(line), 'history-from-backup'))
    expect(await run(list), line).toContain('put app/port = "80"')
  }
  expect(await run('status')).not.toContain('--early-compaction')
  const [readKey, putKey] = stepsOf(remedyIn(error, 'put-key-from-backup'))
  expect(await run(readKey)).toContain('updated')
  const [line, file] = putKey.split(' < ')
  await runLine(line, env, readFileSync(file, 'utf8'))
  expect(await values()).toBe('app/port 80 app/port2 added')

  for (const failing of [
    `undo ${bad}`,
    `rollback app/ --to ${good}`,
    `rollback app/ --to ${time}`,
  ]) {
    await put('app/port 81')
    await put('app/port2 added')
    const [readPrefix, preview] = stepsOf(
      remedyIn(await errorOf(failing), 'import-prefix-from-backup'),
    )
    await run(readPrefix)
    expect(await run(preview)).toContain('0 added, 1 changed, 1 deleted')
    await run(preview.replace(' --dry-run', ''))
    expect(await values(), failing).toBe('app/port 80')
  }

  expect(await run('undo 1000 --yes')).toMatch(/^metastore: .*after the current revision[^\n]*\n$/)

  // The guide's on-call night, with this night's minute and revision.
  await put('shop/prices/apple 3')
  await put('shop/prices/pear 4')
  await run('del shop/prices/ --prefix --reason tidy')
  await run(`compact ${await put('shop/discount 100')} --yes --force`)
  await waitFor('the backup', async () =>
    (await run(`history shop/ --from ${cluster.backupUrl}`)).includes('shop/discount'),
  )
  const [latest] = JSON.parse(await runOut('history shop/discount --limit 1 --json'))
  const minute = new Date(latest.time).toTimeString().slice(0, 5)
  const night = read('docs/guides/history.md').split('## An on-call night')[1].split('\n## ')[0]
  const outputs: string[] = []
  for (const [line] of night.matchAll(/(?<=^metastore ).*/gm)) {
    const deletion = Number(/^revision (\d+)/.exec(outputs[1] ?? '')?.[1])
    const values = {
      '14:02': minute,
      '1041': `${deletion - 1}`,
      $BACKUP_URL: cluster.backupUrl,
      'prices.json': cluster.path('prices.json'),
    }
    const words = line.match(/'.*?'|\S+/g).map((word) => word.replace(/^["']|["']$/g, ''))
    outputs.push(await runOut(words.map((word) => values[word] ?? word)))
  }
  expect(outputs[0]).toContain('put shop/discount = "100"')
  expect(outputs[1]).toMatch(
    /by ".+" .* reason "tidy"\n {2}del shop\/prices\/apple\n {2}del shop\/prices\/pear\n/,
  )
  expect(await runOut('get shop/ --prefix')).toBe(
    'shop/discount\n100\nshop/prices/apple\n3\nshop/prices/pear\n4\n',
  )
}, 60_000)
