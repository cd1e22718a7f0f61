import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { DataDirectory } from '../../../src/member/data-directory/data-directory.js'
import { systemDisk } from '../../../src/system/disk.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const holder = fileURLToPath(new URL('hold-directory.ts', import.meta.url))

test('a second process is rejected, until kill -9 releases the lock', async () => {
  await using folder = await temporaryFolder('directory')
  const { path } = folder
  const open = () =>
    DataDirectory.open({
      disk: systemDisk,
      dataDirectory: path,
      walDirectory: undefined,
      engine: 'memory',
    })
  const args = ['--import', 'tsx', holder, path]
  await using holding = await StartedProcess.start({
    command: process.execPath,
    args,
    readyText: 'held',
  })
  await expect(open()).rejects.toThrow(`data directory ${path}: is in use by another process`)
  await holding.kill()
  await (await open()).close()
})
