// Runs the code blocks of docs/operations/recover.md in a shell.

import { randomInt } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { block, confirmed } from '../guest/manual.js'
import { entryPoint } from '../support/member-process.js'
import { bash, openShell } from '../support/shell-session.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { remedyIn } from './printed.js'

const timeout = 60_000
const names = ['a', 'b', 'c']
const example = async (pattern: RegExp, page = 'recover') =>
  confirmed(await block(`operations/${page}`, pattern))

test("the manual's commands rehearse, move a cluster, and take it back in time", async () => {
  await using folder = await temporaryFolder('recover-page')
  await using shell = await openShell(bash, folder.path)
  const network = `127.${randomInt(1, 255)}.${randomInt(1, 255)}.`
  const launcher = `#!/bin/sh\nexec "${process.execPath}" "${entryPoint}" "$@"\n`
  writeFileSync(join(folder.path, 'metastore'), launcher, { mode: 0o755 })
  const run = async (script: string) => {
    for (const line of script.trim().replaceAll('127.0.0.', network).split('\n')) {
      const { code, output } = await shell.run(line.replace(/&$/, '2>> log & true'), timeout)
      expect(code, `${line}\n${output}`).toBe(0)
    }
  }
  const shows = (line: string, text: string) =>
    expect
      .poll(async () => (await shell.run(line, timeout)).output, { timeout, interval: 500 })
      .toContain(text)
  const start = (name: string) => run(`metastore --config-file ${name}/metastore.yaml &`)
  const stopAll = () => run('kill $(jobs -p); wait')
  const expectHealthy = async (value: string) => {
    await shows('metastore status | grep -cE " (leader|follower) "', '3\n')
    await shows('metastore status --check', 'no problems')
    await shows('etcdctl get key', value)
  }

  await run('PATH="$PWD:$PATH"')
  await run(`${(await example(/127.0.0.11 b=/, 'production')).split('\n')[0]}; . admin/env`)
  for (const name of names) await start(name)
  await shows('metastore status --check', 'no problems')
  await run('etcdctl put key early')
  await shows('metastore export key --from backups', 'early')
  // The writer names its timeline only after it has stored the first changes.
  await shows('ls backups/continuous', 'current')

  const files = 'cksum backups/continuous/current; ls backups'
  const before = await shell.run(files, timeout)
  await run('moment=$(date -u +%FT%T.%3NZ); mkdir rehearsal; cd rehearsal')
  await run('unset METASTORE_BACKUP_KEY_FILE')
  await run((await example(/trial=/)).replace('/mnt/backups', '../backups'))
  await shows('. admin/env; etcdctl get key', 'early')
  await run('mkdir copy; cp ../a/*.* copy')
  const { output } = await shell.run(
    'metastore recover --yes --config-file copy/metastore.yaml',
    timeout,
  )
  const advice = remedyIn(output, 'rehearse').commands.join(' && ')
  await run('. ../admin/env; mkdir again; cd again')
  await run(`${advice.replace('.31', '.32')} --yes; cd ..`)
  await run('cd ..; . admin/env')
  expect(await shell.run(files, timeout)).toEqual(before)
  await run('etcdctl put key late')

  await stopAll()
  await run(await example(/cert member/))
  await run('mv b.old/data b && mv c.old/data c')
  for (const name of names) {
    await run((await example(/^metastore recover \S+ \S+\n/)).replaceAll(' a/', ` ${name}/`))
  }
  await run('export ETCDCTL_ENDPOINTS=https://127.0.0.22:2379')
  await expectHealthy('late')

  await stopAll()
  await run((await example(/--to /)).replace("'10 minutes ago'", '$moment'))
  await start('a')
  for (const name of ['b', 'c']) {
    await run((await example(/--from cluster/)).replace(' b/', ` ${name}/`))
    await start(name)
  }
  await expectHealthy('early')
}, 600_000)
