import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { systemFileSystem as fileSystem } from '../../../src/base/disk/file-system.js'
import { readIdentities } from '../../../src/member/admission/identities-file.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

/** As written by 0.4.0. */
const version1 = `{
  "formatVersion": 1,
  "directoryId": "0000000000001111",
  "admitted": {
    "f000000000000001": "0000000000001111",
    "1000000000000000": "0000000000002222"
  },
  "registered": {
    "0000000000000003": "0000000000003333"
  },
  "restoredRevision": 7,
  "upgraded": true,
  "checksum": 1242351446
}
`

async function read(text: string) {
  await using folder = await temporaryFolder('identities')
  await writeFile(`${folder.path}/identities.json`, text)
  return await readIdentities({ fileSystem, directory: folder.path })
}

test('version 1 is read', async () => {
  expect(await read(version1)).toEqual({
    directoryId: 0x1111n,
    admitted: new Map([
      [0xf000000000000001n, 0x1111n],
      [0x1000000000000000n, 0x2222n],
    ]),
    registered: new Map([[3n, 0x3333n]]),
    restoredRevision: 7,
    upgraded: true,
  })
})

test.each([
  ['a changed ID', version1.replace('2222', '2223'), 'data-corrupt'],
  ['a truncated file', version1.slice(0, 100), 'data-corrupt'],
  [
    'a later version',
    version1.replace('"formatVersion": 1', '"formatVersion": 2'),
    'program-too-old',
  ],
])('%s is rejected, naming the file', async (_, text, code) => {
  await expect(read(text)).rejects.toMatchObject({
    code,
    message: expect.stringContaining('identities.json'),
  })
})
