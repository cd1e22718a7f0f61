// Runs the manual's procedures, as written, on a cluster from `init`.

import { execFile } from 'node:child_process'
import { cpSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { toHexId } from '../../src/base/ids.js'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { system } from '../../src/system/index.js'
import { KeptCopies } from '../../src/topics/partitions/recovery/kept-copies.js'
import { readAsideLog, setLogAside } from '../../src/topics/partitions/recovery/set-aside.js'
import { read } from '../docs/pages.js'
import { createCluster } from '../support/init-cluster.js'
import { entryPoint } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'

const patience = { timeout: 60_000, interval: 250 }

/** The code blocks from `heading` on, with `values` in place of the examples' words. */
function blocksOf(
  page: string,
  heading: string,
  values: Record<string, string | number>,
): string[] {
  const text = read(`docs/operations/${page}`).split(`## ${heading}\n`)[1]
  return [...text.matchAll(/^```\w+\n(.*?)^```/gms)].map(([, block]) =>
    block.replace(/[\w.]+/g, (word) => `${values[word] ?? word}`),
  )
}

/** Runs each line after `preamble`, and waits until a member in the background is ready. */
function shellIn(folder: string, preamble: string) {
  const members: StartedProcess[] = []
  const stop = async () => {
    for (const member of members.splice(0)) await member.stop()
  }
  onTestFinished(stop)
  async function run(block: string): Promise<string> {
    let output = ''
    for (const line of block.trim().split('\n')) {
      const command = line.replace(/^metastore/, '"$1" "$2"').replace(/ &$/, '')
      const script = `cd "$3"\n${preamble}\nexec ${command}`
      const args = ['-ec', script, 'sh', process.execPath, entryPoint, folder]
      if (line.endsWith('&')) {
        members.push(
          await StartedProcess.start({ command: 'sh', args, readyText: 'ready to serve' }),
        )
      } else output = (await promisify(execFile)('sh', args)).stdout
    }
    return output
  }
  return { run, stop }
}

test('a member moves to another address with its data', async () => {
  const cluster = await createCluster(['a', 'b', 'c'])
  await Promise.all(['a', 'b', 'c'].map((name) => cluster.start(name)))
  const shell = shellIn(cluster.path('.'), '. admin/env')
  const [, ID] = /(\w+), started, c,/.exec(await shell.run('etcdctl member list'))
  const host = cluster.host('z')
  const values = { ID, '127.0.0.15': host, 2380: cluster.port + 1 }
  const [update, move] = blocksOf('cluster.md', 'Move or remove a member', values)
  await shell.run(update)
  await cluster.stop('c')
  await shell.run(move.replace(host, `${host}:${cluster.port}`))
  await expect.poll(() => cluster.as('admin', 'status --check'), patience).toContain('no problems')
  expect(await shell.run('etcdctl member list')).toContain(`${ID}, started, c, https://${host}:`)
}, 180_000)

test('a removed and forgotten member is added again', async () => {
  const cluster = await createCluster(['a', 'b', 'c'])
  await Promise.all(['a', 'b', 'c'].map((name) => cluster.start(name)))
  await cluster.stop('c')
  const shell = shellIn(cluster.path('.'), '. admin/env')
  await expect.poll(() => cluster.as('admin', 'put k 1'), patience).toBe('OK\n')
  await shell.run('metastore member remove c\nmetastore cert forget c\nmv c c.old')
  const host = cluster.host('c')
  const values = { d: 'c', '127.0.0.14': host, 2380: cluster.port + 1 }
  const [add] = blocksOf('cluster.md', 'Add a member', values)
  await shell.run(add.replace(host, `${host}:${cluster.port}`))
  await expect.poll(() => cluster.as('admin', 'status --check'), patience).toContain('no problems')
  expect(readFileSync(cluster.path('admin/env'), 'utf8')).toContain(`//${host}:`)
}, 180_000)

test('set-aside keys and records are read beside the running cluster', async () => {
  const cluster = await createCluster(['a'], {})
  await cluster.start('a')
  await cluster.as('admin', 'put k earlier')
  await cluster.as('admin', 'topic create orders')
  await cluster.as('admin', 'topic append orders first-order')
  await cluster.stop('a')
  const copy = (from: string, to: string) =>
    cpSync(cluster.path(from), cluster.path(to), { recursive: true })
  copy('a/data', 'copy')
  copy('copy', 'a/data/set-aside/1')
  const { fileSystem } = system.disk
  await setLogAside(fileSystem, cluster.path('copy/partitions/log'), 1)
  const [[group, log]] = await readAsideLog(fileSystem, cluster.path('copy/partitions/log'), 1)
  const GROUP = toHexId(group)
  const copies = new KeptCopies(fileSystem, cluster.path('a/data/partitions'))
  await copies.keepReplica(group, cluster.path(`copy/partitions/records/${GROUP}`), log, 'repair')
  await cluster.start('a')
  await cluster.as('admin', 'put k later')

  const values = { GROUP, 12379: await freePort(), 12380: await freePort() }
  const [file, login, keys, create, records] = blocksOf(
    '../reference/recovery.md',
    'Read a copy',
    values,
  )
  writeFileSync(cluster.path('scratch.yaml'), file)
  const scratch = shellIn(cluster.path('.'), login)
  await scratch.run(keys)
  expect(await scratch.run('etcdctl get k')).toBe('k\nearlier\n')
  expect(statSync(cluster.path('recovered.db')).size).toBeGreaterThan(0)
  await scratch.stop()
  const { id } = JSON.parse(await scratch.run(create))
  await scratch.stop()
  expect(await scratch.run(records.replace('ID', id))).toContain('first-order')

  expect(await cluster.as('admin', 'get k')).toBe('later')
  expect(await cluster.as('admin', 'topic list')).not.toContain('recovered')
  await expect.poll(() => cluster.as('admin', 'status --check'), patience).toContain('no problems')
}, 180_000)
