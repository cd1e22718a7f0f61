import { readdir, readFile, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { systemFileSystem as files } from '../../../src/base/disk/file-system.js'
import { writeSnapshotFile } from '../../../src/store/backup/index.js'
import { SnapshotResponse } from '../../../src/wire/index.js'
import { createMetastore } from '../../support/embedded-server.js'
import { bytes } from '../../support/requests.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

async function snapshotOfOneKey(): Promise<SnapshotResponse[]> {
  await using server = await createMetastore()
  await server.store.put({ key: bytes('key'), value: bytes('value') })
  const responses: SnapshotResponse[] = []
  for await (const response of server.store.snapshot()) responses.push(response)
  return responses
}

async function* cutOff(responses: readonly SnapshotResponse[]) {
  yield* responses.slice(0, 1)
  throw new Error('the connection was lost')
}

async function* each(responses: readonly SnapshotResponse[]) {
  yield* responses
}

/** Alters a value so that only the SHA-256 detects it. */
function changed(responses: readonly SnapshotResponse[]): SnapshotResponse[] {
  return responses.map((response) => {
    const at = response.blob.lastIndexOf('value')
    if (at < 0) return response
    const blob = Buffer.from(response.blob)
    blob.write('other', at)
    return SnapshotResponse.create({ ...response, blob })
  })
}

test('renames the file only after verification, and keeps the old file on failure', async () => {
  await using folder = await temporaryFolder('snapshot-file')
  const path = `${folder.path}/backup.db`
  await writeFile(path, 'earlier')
  const responses = await snapshotOfOneKey()
  for (const [sent, problem] of [
    [cutOff(responses), 'the connection was lost'],
    [each(responses.slice(0, -1)), 'SHA-256 checksum is missing'],
    [each(changed(responses)), 'SHA-256 checksum mismatch'],
  ] as const) {
    await expect(writeSnapshotFile({ files, path, responses: sent })).rejects.toThrow(problem)
    expect(await readdir(folder.path)).toEqual(['backup.db'])
    expect(await readFile(path, 'utf8')).toBe('earlier')
  }
  const written = await writeSnapshotFile({ files, path, responses: each(responses) })
  expect(written).toMatchObject({ revision: 2, changes: 1 })
  expect(await readFile(path)).toEqual(Buffer.concat(responses.map(({ blob }) => blob)))
  expect(await readdir(folder.path)).toEqual(['backup.db'])
})
