import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import {
  timelineLineageKey,
  writeCurrent,
  writeLineage,
} from '../../../../src/archive/format/index.js'
import { openTarget } from '../../../../src/archive/target/index.js'
import { rangeOf } from '../../../../src/base/encoding/bytes.js'
import {
  Command,
  CompactionRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from '../../../../src/wire/index.js'
import { ArchivedState, at } from '../../../archive/archived-state.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

const timeOf = (revision: number) => Date.UTC(2026, 0, 1, 0, revision, 30)
const putOf = (key: string, value = 'v') =>
  PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) })
const compaction = (revision: number) =>
  Command.create({ compaction: CompactionRequest.create({ revision }) })

async function open() {
  const folder = await temporaryFolder('history-from-backup')
  onTestFinished(() => folder.remove())
  const url = join(folder.path, 'archive')
  const archived = await ArchivedState.open(await openTarget(url))
  const list = async (words: string) => {
    const { code, out, err } = await runLine(`history ${words} --from ${url} --json`, {})
    expect(code, err).toBe(0)
    const changes = JSON.parse(out)
    return { changes, revisions: changes.map(({ revision }) => revision), err }
  }
  return { url, archived, list }
}

/**
 * Revision N is in minute N. It sets app/port, except that 2 and 5 write under shop/ and 6 deletes
 * it. Everything is compacted after 4, 7, 9 and 11, and the bases are at 4, 9 and 11.
 */
async function start() {
  const { url, archived, list } = await open()
  const segments: string[] = []
  const bases: string[] = []
  for (let revision = 2; revision <= 12; revision++) {
    const put = putOf([2, 5].includes(revision) ? `shop/${revision}` : 'app/port')
    const deleteRange = DeleteRangeRequest.create(rangeOf('shop/'))
    const time = timeOf(revision)
    await archived.apply(
      revision === 6
        ? at(time, Command.create({ deleteRange }), { author: 'bob', reason: 'tidy' })
        : at(time, Command.create({ put })),
    )
    const after = [4, 7, 9, 11].includes(revision) ? [compaction(revision)] : []
    segments[revision] = join(url, await archived.segment(...after))
    if ([4, 9, 11].includes(revision)) bases[revision] = join(url, await archived.base())
  }
  return { list, segments, bases }
}

test('lists changes across compactions and snapshots, and says where they begin', async () => {
  const { list } = await start()
  const { changes, err } = await list('shop')
  const deletion = {
    type: 'delete',
    author: 'bob',
    reason: 'tidy',
    time: '2026-01-01T00:06:30.000Z',
  }
  expect(changes).toMatchObject([
    { ...deletion, key: 'shop/2' },
    { ...deletion, key: 'shop/5' },
    { type: 'put', key: 'shop/5', value: 'v', author: 'ann' },
    { type: 'put', key: 'shop/2', revision: 2 },
  ])
  expect(err).toMatch(/begins at revision 4 \(2026-01-01T00:04:30.000Z\), and ends at revision 12/)
  expect(err).not.toContain('gap')
  for (const [words, revisions] of [
    ['app/port', [12, 11, 10, 9, 8, 7, 4]],
    ['app/ --limit 3', [12, 11, 10]],
    ['app/ --since 7 --until 10', [10, 9, 8]],
    ['app/ --since 2026-01-01T00:08Z --until 2026-01-01T00:08Z', [8]],
    ['app/ --until 2026-01-01T00:03Z', []],
    ['s --prefix --author bob', [6, 6]],
    ['shop/ --exact', []],
    ['shop/5', [6, 5]],
  ] as const) {
    expect((await list(words)).revisions, words).toEqual(revisions)
  }
  expect((await list('app/ --since 7')).err).not.toContain('warning')
})

test.each([
  ['missing', (path: string) => rm(path)],
  ['damaged', (path: string) => writeFile(path, 'junk')],
])('names the gap of a %s segment, and lists both sides', async (_, spoil) => {
  const { list, segments } = await start()
  await spoil(segments[8])
  const { revisions, err } = await list('app/')
  expect(revisions).toEqual([12, 11, 10, 7, 4])
  expect(err).toMatch(/gap: the changes after revision 7 .* up to revision 9 /)
  for (const words of ['app/ --since 9', 'app/ --until 7']) {
    expect((await list(words)).err).not.toContain('gap')
  }
})

test('does without a damaged snapshot', async () => {
  const { list, bases } = await start()
  await writeFile(bases[9], 'junk')
  const { revisions, err } = await list('app/')
  expect(revisions).toEqual([12, 11, 10, 9, 8, 7, 4])
  expect(err).toContain(bases[9])
})

test('--skip-leased hides a lock, also where a compaction precedes its deletion', async () => {
  const { archived, list } = await open()
  await archived.base()
  const leaseGrant = LeaseGrantRequest.create({ id: 7n, ttl: 60 })
  const deleteRange = DeleteRangeRequest.create(rangeOf('app/'))
  await archived.segment(
    Command.create({ leaseGrant }),
    at(timeOf(2), Command.create({ put: PutRequest.create({ ...putOf('app/lock'), lease: 7n }) })),
    at(timeOf(3), Command.create({ put: putOf('app/port') })),
    compaction(3),
    at(timeOf(4), Command.create({ deleteRange })),
    compaction(4),
  )
  expect((await list('app/')).revisions).toEqual([4, 4, 3, 2])
  expect((await list('app/ --skip-leased')).revisions).toEqual([4, 3])
})

test('keeps the order of revisions that span pages', async () => {
  const { archived, list } = await open()
  await archived.base()
  const keys = Array.from({ length: 30 }, (_, index) => `big/${100 + index}`)
  for (const revision of [2, 3, 4]) {
    const success = keys.map((key) =>
      RequestOp.create({ requestPut: putOf(key, 'x '.repeat(25_000)) }),
    )
    await archived.segment(
      at(timeOf(revision), Command.create({ txn: TxnRequest.create({ success }) })),
    )
  }
  const { changes } = await list('big/ --show-secrets')
  expect(changes.map(({ revision, key }) => `${revision} ${key}`)).toEqual(
    [4, 3, 2].flatMap((revision) => keys.map((key) => `${revision} ${key}`)),
  )
})

test('reads the latest timeline, or that of --until or --timeline, and names the others', async () => {
  const { url, archived: old, list } = await open()
  const write = (minute: number, key: string) =>
    at(timeOf(minute), Command.create({ put: putOf(key) }))
  await old.base()
  await old.segment(write(2, 'app/kept'), write(3, 'app/lost'))
  const restored = await ArchivedState.open(await openTarget(url), 'd'.repeat(16))
  await restored.segment(write(2, 'app/kept'), write(10, 'app/new'), compaction(3))
  await restored.base(timeOf(10))
  await restored.segment(write(11, 'app/newer'))
  const { timeline } = restored.origin
  const parent = old.origin.timeline
  await writeCurrent(old.target, { timeline, passedOver: [parent] })
  const lineage = { parent, supersedes: [parent], startMs: timeOf(10) }
  await writeLineage(old.target, timelineLineageKey(timeline), lineage)
  for (const [words, keys, other] of [
    ['', ['app/newer', 'app/new', 'app/kept'], 'a'],
    [' --since 3', ['app/newer'], 'a'],
    [' --limit 1', ['app/newer'], 'a'],
    [' --timeline aaaa', ['app/lost', 'app/kept'], 'd'],
    [' --until 2026-01-01T00:02Z', ['app/kept'], 'd'],
  ] as const) {
    const { changes, err } = await list(`app/${words}`)
    expect(
      changes.map(({ key }) => key),
      words,
    ).toEqual(keys)
    expect(err, words).toContain(`add --timeline with one of: ${other.repeat(16)}`)
  }
})
