import { expect, test } from 'vitest'
import { BoltReader } from '../../../src/store/backup/bolt-reader.js'
import type { BoltRow } from '../../../src/store/backup/bolt-writer.js'
import { EtcdSnapshot, encodeSnapshot } from '../../../src/store/backup/etcd-snapshot.js'
import { rowsOfRules, rulesOfRows } from '../../../src/store/backup/rules-bucket.js'
import type { CapturedContents } from '../../../src/store/mvcc/index.js'
import { PrefixRule } from '../../../src/wire/index.js'
import { applyAll } from '../mvcc/apply-commands.js'
import { noPause, openState, put, schemaOf, shopState } from '../mvcc/rules/rule-commands.js'
import { operation } from '../mvcc/state-harness.js'
import { memoryFile } from './memory-file.js'

async function save(contents: CapturedContents): Promise<Buffer> {
  const file = await encodeSnapshot(contents, { appliedIndex: 1, appliedTerm: 1, members: [] })
  return Buffer.concat(await Array.fromAsync(file.pieces, (chunk) => Buffer.from(chunk)))
}

async function rulesIn(file: Buffer): Promise<readonly PrefixRule[]> {
  return (await EtcdSnapshot.open(memoryFile(file))).rules
}

test('a backup holds the most rules, with the longest prefixes and the largest schema', async () => {
  const rules = Array.from({ length: 1000 }, (_, at) => ({
    prefix: Buffer.from(`${at}/`.padStart(1024, '0')),
    schema: at === 5 ? schemaOf(' '.repeat(256_000)) : undefined,
    quota: { bytes: at + 1, writesPerSecond: 2 },
    changedRevision: at === 5 ? 1 : 0,
  }))
  const contents = (await openState()).capture(noPause)
  const encoded = (all: readonly PrefixRule[]) =>
    all.map((rule) => PrefixRule.encode(rule).toString('hex'))
  expect(encoded(await rulesIn(await save({ ...contents, rules })))).toEqual(encoded(rules))
})

test('a backup keeps its rules if its last change was compacted', async () => {
  const state = await shopState()
  await applyAll(state, put('x'), operation.deleteRange('x', ''), operation.compact(5))
  state.sweep(100)
  const contents = state.capture(noPause)
  expect(await rulesIn(await save(contents))).toEqual(contents.rules)
})

test('a backup without rules has no bucket for them', async () => {
  const file = await save((await openState()).capture(noPause))
  const { bucketNames } = await BoltReader.open(memoryFile(file), file.length)
  expect(bucketNames).not.toContain('metastoreRules')
  expect(await rulesIn(file)).toEqual([])
})

test('rules are dropped once etcd has used the database', async () => {
  const contents = (await shopState()).capture(noPause)
  expect(rulesOfRows(rowsOfRules(contents), contents.revision + 1)).toEqual([])
  const file = await save(contents)
  file.write('"auto_leave":0', file.indexOf('"learners":[]'))
  expect(await rulesIn(file)).toEqual([])
})

test.each([
  [false, 1],
  [true, 2],
])('with expands %s, the bucket has format %i', async (expands, format) => {
  const contents = (await shopState()).capture(noPause)
  const rules = contents.rules.map((rule) => ({ ...rule, schema: { ...schemaOf('{}'), expands } }))
  const rows = rowsOfRules({ ...contents, rules })
  expect(rows[0]?.value[7]).toBe(format)
  expect(rulesOfRows(rows, contents.revision)).toMatchObject([{ schema: { expands } }])
})

test('damaged rules and a later format are rejected', async () => {
  const contents = (await shopState()).capture(noPause)
  const [header, row] = rowsOfRules(contents) as [BoltRow, BoltRow]
  const empty = PrefixRule.encode(PrefixRule.create({ prefix: Buffer.from('shop/') }))
  const later = Buffer.from(header.value).fill(3, 7, 8)
  for (const [rows, problem] of [
    [[row], 'the header is missing'],
    [[header], 'found 0 of 1'],
    [[header, { ...row, value: row.value.subarray(0, 12) }], 'damaged prefix rules'],
    [[header, { ...row, key: Buffer.from('rule:a/') }], 'another prefix'],
    [[header, { ...row, value: empty }], 'invalid rule'],
    [[{ ...header, value: later }, row], 'backup rules format 3'],
  ] as const) {
    expect(() => rulesOfRows(rows, contents.revision)).toThrow(problem)
  }
})
