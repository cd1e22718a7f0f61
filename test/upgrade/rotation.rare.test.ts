import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../support/temporary-folder.js'
import { builtRelease } from './released-builds.js'

const projectRoot = join(import.meta.dirname, '../..')

// `admin/next-cas.key` holds private keys, so the release that introduced it writes it here instead of in a fixture.
test('a CA rotation that 0.6.0 started can be finished', async () => {
  const released = await builtRelease('5ce3919')
  await using folder = await temporaryFolder('upgrade')
  const run = (root: string, ...words: string[]) =>
    execFileSync(process.execPath, [join(root, 'dist/main.js'), ...words], {
      cwd: folder.path,
      stdio: 'pipe',
    })
  const read = (path: string) => new X509Certificate(readFileSync(join(folder.path, path)))
  run(released, 'init', 'a=127.0.0.1')
  run(released, 'cert', 'rotate', 'start')
  const nextCa = read('admin/next-cas.key')
  expect(read('admin/root.crt').verify(nextCa.publicKey)).toBe(false)

  run(projectRoot, 'cert', 'rotate', 'keys')
  run(projectRoot, 'cert', 'rotate', 'finish')
  expect(read('a/ca.crt').fingerprint256).toBe(nextCa.fingerprint256)
  expect(read('admin/root.crt').verify(nextCa.publicKey)).toBe(true)
})
