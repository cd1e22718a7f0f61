// Node 22 before 22.12 cannot require an ES module. The package suite runs that release; a flag imitates it here.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { projectRoot } from '../package/user.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const node = (...args: string[]) =>
  execFileSync(process.execPath, ['--no-experimental-require-module', ...args], {
    cwd: projectRoot,
    encoding: 'utf8',
    timeout: 60_000,
  })

test('no library that is imported statically is an ES module', () => {
  expect(node('test/package/programs/libraries.cjs')).toBe('ok\n')
})

test('a library that is an ES module loads on first use', async () => {
  await using folder = await temporaryFolder('module-loading')
  const flags = ['--dir', folder.path, '--backup-url', join(folder.path, 'backups')]
  node('dist/main.js', 'init', 'a=localhost', ...flags)
  expect(readFileSync(join(folder.path, 'a', 'backup.key'), 'utf8')).toContain('AGE-SECRET-KEY-')
})
