import { expect, test } from 'vitest'
import { ByteWriter } from '../../../../src/consensus/wal/format.js'
import { encodeRecords } from '../../../../src/topics/partitions/records/record-batch.js'
import {
  intactBatchesIn,
  writeBatch,
} from '../../../../src/topics/partitions/records/record-files.js'

/** A record file with one record per batch. */
function fileOf(firstOffset: number, records: readonly Buffer[]): Buffer {
  const writer = new ByteWriter()
  for (const [at, record] of records.entries()) {
    const data = encodeRecords([record], { producerId: 0n, sequence: 0 }, 0)
    writeBatch(writer, { baseOffset: firstOffset + at, data })
  }
  return Buffer.from(writer.view())
}

const offsetsIn = (file: Buffer) => [...intactBatchesIn(file, 0)].map((batch) => batch.baseOffset)
const record = Buffer.from('text')

test('a changed byte loses only its batch', () => {
  const file = fileOf(0, [record, record, record])
  for (let at = 0; at < file.length; at++) {
    const changed = Buffer.from(file)
    changed.writeUInt8(file.readUInt8(at) ^ 1, at)
    const lost = Math.floor(at / (file.length / 3))
    expect(offsetsIn(changed)).toEqual([0, 1, 2].filter((offset) => offset !== lost))
  }
})

test('a corrupt record that holds a record file is not read as batches', () => {
  const file = fileOf(0, [Buffer.concat([record, fileOf(5, [record])]), record])
  file.write('!', file.indexOf(record))
  expect(offsetsIn(file)).toEqual([1])
})
