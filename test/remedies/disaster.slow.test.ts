// An operator at a shell, who knows only what metastore prints.

import { randomInt } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { remedies } from '../../src/domain/remedies/advise.js'
import { entryPoint } from '../support/member-process.js'
import { bash, openShell } from '../support/shell-session.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { findRemedy, remedyIn } from './printed.js'

const timeoutMs = 120_000

test('a cluster from init survives the loss of its quorum, and then of all volumes and a machine', async () => {
  await using folder = await temporaryFolder('disaster')
  await using shell = await openShell(bash, folder.path)
  const network = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`
  const hosts = { a: `${network}.1`, b: `${network}.2`, c: `${network}.3` }
  const launcher = `#!/bin/sh\nexec "${process.execPath}" "${entryPoint}" "$@"\n`
  writeFileSync(join(folder.path, 'metastore'), launcher, { mode: 0o755 })

  const run = async (line: string) => {
    const { code, output } = await shell.run(line, timeoutMs)
    expect(code, `${line}\n${output}`).toBe(0)
    return output
  }
  const start = (name: string) =>
    run(`metastore --config-file ${name}/metastore.yaml 2> ${name}.log & pid_${name}=$!`)
  const crash = (...names: string[]) =>
    run(names.map((name) => `kill -9 $pid_${name}; wait $pid_${name} || true`).join('; '))
  const statusWith = async (expected: RegExp) => {
    let output = ''
    const isShown = async () => {
      ;({ output } = await shell.run('metastore status --check', timeoutMs))
      return expected.test(output)
    }
    await waitFor(`${expected}`, isShown, timeoutMs).catch((error) => {
      throw new Error(`${error.message}\n${output}`)
    })
    return output
  }
  const keys: string[] = []
  const write = async (prefix: string) => {
    for (const key of [1, 2, 3].map((number) => `${prefix}/${number}`)) {
      await run(`etcdctl put ${key} value-of-${key}`)
      keys.push(key)
    }
  }
  const expectEveryKey = async (...names: string[]) => {
    const expected = keys.toSorted().map((key) => `${key}\nvalue-of-${key}\n`)
    for (const name of names) {
      const line = `ETCDCTL_ENDPOINTS=https://${hosts[name]}:2379 etcdctl get --prefix ''`
      expect(await run(line), name).toBe(expected.join(''))
    }
  }

  await run('PATH="$PWD:$PATH"')
  await run(`metastore init a=${hosts.a} b=${hosts.b} c=${hosts.c} --backup-url backups`)
  await run('. admin/env')
  for (const name of ['a', 'b', 'c']) await start(name)
  await statusWith(/no problems/)
  await write('first')
  // A quorum of b and c could have committed the last write without the survivor.
  await expectEveryKey('a')

  await crash('b', 'c')
  await run('rm -r b/data c/data')
  const noQuorum = remedyIn(await statusWith(/no-quorum/), 'recover-without-quorum')
  await run('kill $pid_a; wait $pid_a')
  for (const name of ['a', 'b', 'c']) {
    await run(`metastore ${noQuorum.command('recover', { FILE: `${name}/metastore.yaml` })} --yes`)
    await start(name)
  }
  await statusWith(/ follower .* follower .*no problems/s)
  await expectEveryKey('a', 'b', 'c')
  await write('second')
  // The recovery has raised the revision.
  await statusWith(new RegExp(`up to date, revision ${1e9 + keys.length + 1}\\b`))

  await crash('a', 'b', 'c')
  await run('rm -r a/data b/data c')
  for (const name of ['a', 'b']) await start(name)
  const waiting = await statusWith(/waiting for all members before loading the backup \(c: [^;]*\)/)
  expect(waiting).toMatch(/\(member-waiting\)\. Start them .* in the member's log/s)
  expect(waiting).not.toContain(folder.path)
  for (const name of ['a', 'b']) {
    const log = () => readFileSync(join(folder.path, `${name}.log`), 'utf8')
    const hints = () =>
      (log().match(/^{.*"hint".*}$/gm) ?? []).map((line) => JSON.parse(line).hint).join('\n')
    const isPrinted = () => findRemedy(hints(), remedies['recover-if-others-gone']) !== undefined
    await waitFor('the hint', isPrinted, timeoutMs)
    const remedy = remedyIn(hints(), 'recover-if-others-gone')
    await run(`kill $pid_${name}; wait $pid_${name} || true`)
    await run(`metastore ${remedy.command('recover')} --yes`)
    await start(name)
  }
  await statusWith(/^(?=.* leader )(?=.* follower )(?!.*no-leader)/s)
  await write('third')
  await expectEveryKey('a', 'b')
  await statusWith(/^(?=.* leader )(?!.*(?:critical|member-unreachable))/s)
}, 600_000)
