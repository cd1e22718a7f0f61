import { expect, test } from 'vitest'
import { RowConverter } from '../../../src/member/migrations/rows-v2.js'
import { changeRow, prefixOwnerRow, tombstoneOf } from '../../../src/store/mvcc/rows/rows.js'
import { KeyValue } from '../../../src/wire/index.js'

function oldRow(revision: number, { encoded }: KeyValue) {
  return { key: changeRow(revision, 0), value: Buffer.concat([Buffer.alloc(17), encoded]) }
}

test('live keys of cabc7d8 under __metastore/ are marked as user keys', () => {
  const key = Buffer.from('__metastore/topics/orders')
  const put = KeyValue.of({
    key,
    value: key,
    createRevision: 2,
    modRevision: 2,
    version: 1,
    lease: 0n,
  })
  const converter = new RowConverter()
  converter.convert([oldRow(2, put)])
  expect(converter.addedRows).toEqual([{ key: prefixOwnerRow, value: Buffer.from('users') }])
  converter.convert([oldRow(3, tombstoneOf(key))])
  expect(converter.addedRows).toEqual([])
})
