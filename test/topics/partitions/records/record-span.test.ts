import { expect, test } from 'vitest'
import { encodeRecords } from '../../../../src/topics/partitions/records/record-batch.js'
import { SpanMeter } from '../../../../src/topics/partitions/records/record-span.js'
import { noOrigin } from '../../../../src/topics/partitions/replica/appends.js'

/** Measures one record for each time, in seconds, up to second 100. */
function measure(seconds: number[], offset = Infinity) {
  const meter = new SpanMeter({ offset, untilMs: 100_000 })
  meter.add(
    0,
    seconds.map((each) => encodeRecords([Buffer.from('record')], noOrigin, each * 1000)),
  )
  return meter
}

test.for([
  ['right clocks', [98, 100, 101, 102], 2, false],
  ['clocks that differ a little', [98, 101, 100, 103, 102], 3, false],
  ['one late date', [90, 7300, 92, 93, 101], 4, true],
  ['a late date just before the moment', [90, 7300, 101], 2, true],
  ['a late date after the moment', [90, 101, 7300, 103], 1, false],
  ['a long pause after the moment', [90, 7300, 7301], 1, false],
] as const)('cuts after the last batch before the moment, with %s', ([, seconds, end, doubt]) => {
  const { span, isUncertain, isCut } = measure([...seconds])
  expect([span.endOffset, span.missing, isUncertain, isCut]).toEqual([end, 0, doubt, true])
})

test('keeps late dates only as far as the records are known to have existed', () => {
  const meter = measure([90, 7300, 7301, 7302])
  meter.attest(3, 95_000)
  expect([meter.span.endOffset, meter.isCut]).toEqual([3, true])
  meter.attest(4, 96_000)
  expect([meter.span.endOffset, meter.isCut]).toEqual([4, false])
})

test('no date brings back what follows the offset', () => {
  expect(measure([90, 7300, 92, 93], 2).span.endOffset).toBe(2)
})
