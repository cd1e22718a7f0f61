import { expect, test } from 'vitest'
import { encodeReport, parseReport } from '../../../src/settings/fleet/instance-report.js'

/** As 0.7.0 writes it. Every later release must read it. */
const version1 =
  '{"format":1,"host":"web-1","pid":7,"prefixes":["shop/"],' +
  '"running":{"revision":4,"marks":[{"keys":2,"modRevision":3}]},' +
  '"rejected":{"revision":5,"marks":[{"keys":2,"modRevision":5}],"key":"shop/zip","reason":"no"}}'
const { format, ...report } = JSON.parse(version1)
const changed = (fields) => JSON.stringify({ format, ...report, ...fields })

test('reads version 1, ignores unknown fields, and writes version 2', () => {
  expect(parseReport(changed({ later: true }))).toEqual({ report })
  expect(encodeReport(report)).toBe(changed({ format: 2 }))
})

test('reads and writes version 2, which is for an instance that has exited', () => {
  const version2 = '{"format":2,"host":"web-1","pid":7,"prefixes":["shop/"],"exited":true}'
  const exited = { host: 'web-1', pid: 7, prefixes: ['shop/'], exited: true }
  expect(parseReport(version2)).toEqual({ report: exited })
  expect(encodeReport(exited)).toBe(version2)
})

test.each([
  { host: 1 },
  { pid: -1 },
  { prefixes: [], running: undefined, rejected: undefined },
  { prefixes: [1] },
  { prefixes: ['a/', 'b/'] },
  { prefixes: Array(101).fill('a/'), running: undefined, rejected: undefined },
  { exact: 'yes' },
  { running: null },
  { running: { revision: 1.5, marks: report.running.marks } },
  { running: { revision: 1, marks: [null] } },
  { rejected: report.running },
  { rejected: { ...report.rejected, key: 1 } },
  { rejected: { ...report.rejected, cause: '1; reboot' } },
])('a report is damaged with %j', (fields) => {
  expect(parseReport(changed(fields))).toEqual({ problem: 'damaged instance report' })
})

test('tells foreign and oversized values from a newer format', () => {
  for (const text of ['', 'null', '[]', '{}', changed({ host: 'x'.repeat(40_000) })]) {
    expect(parseReport(text)).toEqual({ problem: 'not an instance report' })
  }
  expect(parseReport('{"format":3}')).toEqual({ problem: expect.stringContaining('newer than') })
})

test('long text is shortened or left out, but prefixes are not', () => {
  const long = '\x01'.repeat(50_000)
  const rejected = { ...report.rejected, key: long, reason: long }
  expect(parseReport(encodeReport({ ...report, host: long, rejected }))).toMatchObject({
    report: { prefixes: ['shop/'], rejected: { revision: 5, key: undefined } },
  })
  expect(() => encodeReport({ ...report, prefixes: [long] })).toThrow(RangeError)
})
