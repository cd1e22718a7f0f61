// An operator at a shell, who knows only what metastore prints and the manual sections that it names.

import { randomInt } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { manual, read } from '../docs/pages.js'
import { entryPoint } from '../support/member-process.js'
import { bash, openShell } from '../support/shell-session.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { remedyIn } from './printed.js'

const timeoutMs = 120_000

/** The text of the manual's section with this title, and the lines of its code blocks. */
function section(title: string) {
  const page = manual.map(read).find((text) => text.includes(`\n## ${title}\n`))
  expect(page, `the section "${title}"`).toBeDefined()
  const [text] = page.split(`\n## ${title}\n`)[1].split('\n## ')
  const lines = [...text.matchAll(/```sh\n(.*?)\n```/gs)].flatMap(([, code]) => code.split('\n'))
  return { text, lines }
}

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
  const start = (name: string, line = `metastore --config-file ${name}/metastore.yaml &`) =>
    run(`${line.replace(/&$/, `2> ${name}.log &`)} pid_${name}=$!`)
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

  await crash('b', 'c')
  await run('rm -r b/data c/data')
  const noQuorum = remedyIn(await statusWith(/no-quorum/), 'If they are lost for good, see')
  const recovery = section(noQuorum.part(/"(.+)" in the manual/))
  await run('kill $pid_a; wait $pid_a')
  await start('a', recovery.lines[0])
  await statusWith(/ leader /)
  await expectEveryKey('a')
  expect(recovery.text).toContain('(#add-a-member)')
  // The members keep their folders, so they need no new certificates.
  const adding = section('Add a member').lines.filter((line) => !line.includes(' cert '))
  for (const name of ['b', 'c']) {
    for (const example of adding) {
      const line = example.replace(/\bd\b/g, name).replace('127.0.0.14', hosts[name])
      await (line.endsWith('&') ? start(name, line) : run(line))
    }
  }
  await statusWith(/no problems/)
  await expectEveryKey('a', 'b', 'c')
  await write('second')
  await statusWith(new RegExp(`up to date, revision ${keys.length + 1}\\b`))

  await crash('a', 'b', 'c')
  await run('rm -r a/data b/data c')
  for (const name of ['a', 'b']) await start(name)
  const waiting = await statusWith(/waiting for all members before loading the backup \(c: [^;]*\)/)
  expect(waiting).toMatch(/\(member-waiting\)\. Start them .* in the member's log/)
  expect(waiting).not.toContain(folder.path)
  const commands = []
  for (const name of ['a', 'b']) {
    const log = () => readFileSync(join(folder.path, `${name}.log`), 'utf8')
    await waitFor('the hint', () => log().includes('gone for good'), timeoutMs)
    const { hint } = JSON.parse(log().match(/^.*gone for good.*$/m)[0])
    const remedy = remedyIn(hint, 'If they are gone for good, stop the remaining members')
    commands.push(`metastore ${remedy.command('snapshot restore')}`)
  }
  await run('kill $pid_a $pid_b; wait $pid_a $pid_b || true')
  for (const command of commands) await run(command)
  for (const name of ['a', 'b']) await start(name)
  const degraded = await statusWith(/^(?=.* leader )(?=.* follower )(?!.*no-leader)/s)
  await expectEveryKey('a', 'b')

  const removal = remedyIn(degraded, 'If it is lost for good, start a replacement with')
  await run(`metastore ${removal.command('member remove', { NAME: 'c' })}`)
  await write('third')
  await expectEveryKey('a', 'b')
  await statusWith(/^(?=.* leader )(?!.*(?:critical|member-unreachable))/s)
}, 600_000)
