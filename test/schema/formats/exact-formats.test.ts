import { expect, test } from 'vitest'
import { compileBundle } from '../../../src/schema/bundle.js'

function compile(schema: object, exactFormats: boolean) {
  return compileBundle({ files: [{ name: 's.json', json: JSON.stringify(schema) }], exactFormats })
}

/** The looser checks accept each invalid value. */
test.each([
  {
    format: 'uri',
    valid: ['postgres://u:p%40@db:5432/a?b=c#d', 'http://[::1]:80', 'file:///a', 'urn:a:b'],
    invalid: ['http://db:port', 'http://a@b@c', 'http://[::01.2.3.4]'],
  },
  { format: 'uri-reference', valid: ['', '../a:b', '//a', '#a'], invalid: ['1a:b', ':a', 'a"b'] },
  { format: 'uri-template', valid: ['/{a.b}{?c*,d:3}', "a'b"], invalid: ['{,a}', 'a\x7f'] },
  {
    format: 'hostname',
    valid: ['db-1.example.com', 'xn--bcher-kva.example', 'xn--ll-0ea', 'xn--4dbc5h.com'],
    invalid: ['example.com.', 'xn--a', 'xn--al-0ea', 'xn--ls8h', 'xn--4dbc5h.1a'],
  },
  {
    format: 'date-time',
    valid: ['2024-02-29T10:00:00.5+01:00', '2016-12-31t15:59:60-08:00'],
    invalid: ['2026-01-01 10:00:00Z', '2026-01-01T10:00:00+01'],
  },
  { format: 'time', valid: ['00:59:60+01:00'], invalid: ['24:59:00+01:00', '10:00:00+0100'] },
  { format: 'duration', valid: ['P1Y2M3DT4H', 'P1YT1S'], invalid: ['P1Y2D', 'PT1H2S'] },
  {
    format: 'uuid',
    valid: ['00000000-0000-0000-0000-00000000000A'],
    invalid: ['urn:uuid:00000000-0000-0000-0000-00000000000a'],
  },
  { format: 'regex', valid: ['^\\p{L}+$'], invalid: ['\\a'] },
])('$format is exact only for a marked schema', async ({ format, valid, invalid }) => {
  const exact = await compile({ format }, true)
  const loose = await compile({ format }, false)
  expect([...valid, ...invalid].filter((each) => exact(each))).toEqual(valid)
  expect(invalid.filter((each) => loose(each))).toEqual(invalid)
})

test('an exact time can still have a bound', async () => {
  const exact = await compile({ format: 'date-time', formatMinimum: '2026-01-01T00:00:00Z' }, true)
  expect([exact('2025-01-01T00:00:00Z'), exact('2027-01-01T00:00:00Z')]).toEqual([false, true])
})
