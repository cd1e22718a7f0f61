import { deflateSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { BoltReader } from '../../../src/store/backup/bolt-reader.js'
import { type BoltRow, encodeBoltFile } from '../../../src/store/backup/bolt-writer.js'
import {
  readRevisionInfos,
  revisionInfoBucket,
} from '../../../src/store/backup/revision-info-bucket.js'
import { RevisionInfo, RevisionKind } from '../../../src/wire/index.js'
import { collect, memoryFile } from './memory-file.js'

const saved = { revision: 500, compactedRevision: 7 }

function infoAt(revision: number, fields: Partial<RevisionInfo> = {}): RevisionInfo {
  const origin = { author: `ann ${revision}`, address: '::1', reason: 'é'.repeat(revision) }
  const kind = RevisionKind.CLIENT
  return RevisionInfo.create({ revision, timeMs: 1000 * revision, kind, ...origin, ...fields })
}

function bucketOf(infos: RevisionInfo[]) {
  async function* revisionInfos() {
    yield infos
  }
  return revisionInfoBucket({ ...saved, revisionInfos })
}

/** Writes the infos, lets `edit` change the bucket's rows, and reads them back. */
async function readBack(infos: RevisionInfo[], edit = (rows: BoltRow[]) => rows, current = saved) {
  const bucket = await bucketOf(infos)
  const rows = edit((await collect(bucket.rows as AsyncIterable<BoltRow[]>)).flat())
  const { pieces, sizeBytes } = encodeBoltFile([{ ...bucket, rows: [rows] }])
  const bolt = await BoltReader.open(memoryFile(Buffer.concat(await collect(pieces))), sizeBytes)
  return (await collect(readRevisionInfos(bolt, current))).flat()
}

const many = Array.from({ length: 499 }, (_, at) => infoAt(at + 2))

test('revision info is read back from several rows', async () => {
  expect((await bucketOf(many)).most.rows).toBeGreaterThan(3)
  expect(await readBack(many)).toEqual(many)
})

test('a snapshot without revision info has no bucket', async () => {
  expect(await bucketOf([])).toBeUndefined()
})

test.each([
  ['written', { ...saved, revision: 501 }],
  ['compacted', { ...saved, compactedRevision: 500 }],
])('the bucket is ignored once etcd has %s', async (_what, current) => {
  expect(await readBack(many, undefined, current)).toEqual([])
})

test.each([
  ['unexpected revision 3', [infoAt(3), infoAt(3)]],
  ['unexpected revision 1', [infoAt(1)]],
  ['unexpected revision 501', [infoAt(501)]],
  ['invalid time -9000000000000000', [infoAt(2, { timeMs: -9e15 })]],
  ['invalid time 9000000000000000', [infoAt(2, { timeMs: 9e15 })]],
  ['invalid kind 0', [infoAt(2, { kind: RevisionKind.UNKNOWN })]],
  ['invalid kind 17', [infoAt(2, { kind: 17 as RevisionKind })]],
  ['invalid reason', [infoAt(2, { reason: 'x'.repeat(1025) })]],
])('rejects an info: %s', async (problem, infos) => {
  await expect(readBack(infos)).rejects.toMatchObject({
    code: 'data-corrupt',
    message: expect.stringMatching(`^damaged revision info: after revision \\d+: ${problem}`),
  })
})

const replace = (at: number, value: Buffer) => (rows: BoltRow[]) =>
  rows.with(at, { key: rows[at].key, value })

test.each<[string, (rows: BoltRow[]) => BoltRow[]]>([
  ['the header is missing', () => []],
  ['the header is missing', (rows) => rows.slice(1)],
  ['the header is malformed', replace(0, Buffer.alloc(32))],
  ['has backup revision info format 3', replace(0, Buffer.of(0, 0, 0, 0, 0, 0, 0, 3))],
  ['expected 499 revisions', (rows) => rows.toSpliced(2, 1)],
  ['damaged revision info: after revision 1: ', replace(1, Buffer.from('not zlib'))],
  ['empty row', replace(1, deflateSync(Buffer.of()))],
  ['truncated row', replace(1, deflateSync(Buffer.of(0, 0)))],
  ['truncated row', replace(1, deflateSync(Buffer.of(255, 255, 255, 255, 8)))],
])('rejects a bucket: %s', async (problem, edit) => {
  await expect(readBack(many, edit)).rejects.toMatchObject({
    code: 'data-corrupt',
    message: expect.stringContaining(problem),
  })
})
