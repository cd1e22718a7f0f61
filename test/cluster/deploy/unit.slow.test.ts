import { randomInt } from 'node:crypto'
import { chmodSync, existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { expect, test } from 'vitest'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { entryPoint } from '../../support/member-process.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const unit = readFileSync(new URL('../../../deploy/metastore.service', import.meta.url), 'utf8')
const [, script] = /^ExecStart=\/bin\/sh -c '(.*)'$/m.exec(unit.replaceAll('\\\n', ' ')) ?? []

/** Runs the unit's command, with `state` as its state directory and `metastore` on the PATH. */
async function startUnit(bin: string, state: string, env: Record<string, string>) {
  writeFileSync(
    join(bin, 'metastore'),
    `#!/bin/sh\nexec '${process.execPath}' '${entryPoint}' "$@"`,
  )
  chmodSync(join(bin, 'metastore'), 0o755)
  return StartedProcess.start({
    command: '/bin/sh',
    args: ['-c', script.replaceAll('/var/lib/metastore', state)],
    cwd: bin,
    env: { ...env, PATH: [bin, process.env.PATH].join(delimiter) },
    readyText: 'ready to serve client requests',
  })
}

test('the unit starts a new member with a retention', async () => {
  await using folder = await temporaryFolder('unit')
  const state = join(folder.path, 'state')
  const env = { ETCD_LISTEN_CLIENT_URLS: `http://127.0.0.1:${await freePort()}` }
  await using member = await startUnit(folder.path, state, env)
  expect(existsSync(join(state, 'initial-retention'))).toBe(true)
  expect(await member.stop()).toEqual({ code: 0, signal: null })
})

test("the unit runs a member's folder from another place", async () => {
  await using folder = await temporaryFolder('unit')
  const args = [entryPoint, 'init', `a=127.${randomInt(1, 255)}.${randomInt(255)}.1`]
  await StartedProcess.run({ command: process.execPath, args, cwd: folder.path })
  const state = join(folder.path, 'state')
  renameSync(join(folder.path, 'a'), state)
  await using member = await startUnit(folder.path, state, {})
  expect(existsSync(join(state, 'data/member.json'))).toBe(true)
  expect(member.output).not.toContain('"warn"')
  expect(await member.stop()).toEqual({ code: 0, signal: null })
})
