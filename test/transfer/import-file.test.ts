import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { ExportWriter, fromText, readImportFile } from '../../src/transfer/index.js'

async function read(content: string | Buffer, options = {}) {
  const { entries } = await readImportFile(Buffer.from(content), options)
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]))
}

function exported(format: 'json' | 'yaml', prefix: string, pairs: [string, string][]) {
  const writer = new ExportWriter(format)
  const entries = pairs.map(([key, value]) => writer.entry({ key, value, isLeased: false }))
  return writer.start(prefix, 7) + entries.join('') + writer.end()
}

const etcdctl = (rest: string) =>
  `{"header":{"cluster_id":14841639068965178418,"revision":5,"raft_term":2},${rest}}`
const kvs = '"kvs":[{"key":"YS94","value":"/wA=","lease":7587},{"key":"YS95"}]'

test.each([
  [
    '{"a":1.10,"b":12345678901234567890,"c":1E3}',
    { a: '1.10', b: '12345678901234567890', c: '1E3' },
  ],
  [
    '{"a":{"b":null,"c":{},"d":[1.0, "x", {"e":null}]}}',
    { 'a/b': '', 'a/c': '{}', 'a/d': '[1.0,"x",{"e":null}]' },
  ],
  ['// note\n{"a":true,}', { a: 'true' }],
  ['{"header":{"revision":1},"title":"x"}', { 'header/revision': '1', title: 'x' }],
  ['{"__proto__":{"a":"\ufffd"}}', { '__proto__/a': fromText('\ufffd') }],
  [
    'a: 007\nb: no\nc: 2024-01-02\nd: 1.10\n0x1F: True',
    { a: '007', b: 'no', c: '2024-01-02', d: '1.10', '0x1F': 'True' },
  ],
  ['%YAML 1.1\n---\na: no\nb: 1:30\n---\n', { a: 'no', b: '1:30' }],
  [
    'a:\nb: ~\nc: "null"\nd: !!str null\ne: !!binary /wA=',
    { a: '', b: '', c: 'null', d: 'null', e: '\xff\0' },
  ],
  [
    'a: [007, 1.10, no, true, ~, "1"]\nb: |\n  x\n  y\n',
    { a: '["007",1.10,"no",true,null,"1"]', b: 'x\ny\n' },
  ],
  [
    'a: &a {x: 1, y: 2}\nb:\n  y: 3\n  <<: *a\nc: *a',
    { 'a/x': '1', 'a/y': '2', 'b/x': '1', 'b/y': '3', 'c/x': '1', 'c/y': '2' },
  ],
  [
    '# note\nexport A = 007 # note\nB=#fff\nC=\nD=a=b#c\nE=$A',
    { A: '007', B: '#fff', C: '', D: 'a=b#c', E: '$A' },
  ],
  ['A="x\\n\\"#\\d" # note\nB=\'x\\n\n y\'\nC=it\'s', { A: 'x\n"#\\d', B: 'x\\n\n y', C: "it's" }],
  [etcdctl(`${kvs},"count":2`), { 'a/x': '\xff\0', 'a/y': '' }],
])('reads %j as it is spelled', async (content, expected) => {
  expect(await read(content, { typed: false })).toEqual(expected)
})

test.each([
  ['', 'the file is empty'],
  ['\ufeff# nothing\n\n', 'the file is empty'],
  ['---\n', 'the file is empty'],
  ['[1]', 'line 1, column 1: expected keys with values, found an array'],
  ['hello', 'line 1, column 1: expected keys with values, found a single value'],
  ['{"a":1,\n"a":2}', 'line 2, column 1: duplicate key "a", first set at line 1'],
  ['{"a/b":1,\n"a":{"b":2}}', 'line 2: duplicate key "a/b", first set at line 1'],
  ['{"a":1\n"b":2}', 'line 2, column 1: invalid JSON: expected ","'],
  ['{\n"a":007}', 'line 2, column 6: invalid JSON'],
  ['{\n"a":1\n', 'line 2, column 6: invalid JSON: expected "}", but the file ends here'],
  ['{"a":1}\n{"b":2}', 'line 2, column 1: invalid JSON: expected the end of the file'],
  ['{"":1}', 'line 1: the key is empty'],
  ['{"a":"\\ud800"}', 'unpaired surrogate'],
  ['a: 1\n"a": 2', 'line 2, column 1: duplicate key "a"'],
  ['a:\n\u00a0\u00a0b: 1', 'line 2, column 1: indented with a no-break'],
  ['a: 1\n---\nb: 2', '2 YAML documents, which start at lines 1, 3'],
  ['a: 1\nb: "x\n', 'line 2, column 6: invalid YAML'],
  ['a: 1\nb', 'line 2, column 1: invalid YAML'],
  ['a: 1\nb: *c', 'line 2, column 4: an alias has no anchor'],
  ['a: &a\n  b: *a', 'line 2, column 6: an alias refers to itself'],
  ['a: 1\nb: !secret', 'line 2, column 4: unsupported YAML tag;'],
  ['a: 1\nb: &secret', 'line 2, column 4: an anchor has no value'],
  ['a: {{ name }}', 'line 1, column 7: a key has no value; quote'],
  ['---\n[a]: 1', 'line 2, column 1: a key must be text'],
  ['A=1\noops\n', 'line 2, column 1: expected NAME=value'],
  ['A="1\n2"\nB=$A\nA=3', 'line 4: "A" is set again, but line 3 refers to its earlier value'],
  ['A=1\nB="x\nC=2', 'line 2, column 3: the quote after "B=" is never closed'],
  ['A="x\nB="y"', 'line 1, column 3: the value of "A" has text after its closing quote at line 2'],
  [etcdctl('"kvs":[\n{"key":"YS9","value":""}]'), 'line 2, column 8: a string is not valid base64'],
  [etcdctl('"kvs":[{"key":"YS94"},{"key":"YS95"}]'), '--keys-only'],
  ['{"metastoreExport":2}', 'unsupported export version "2"'],
  [
    exported('json', 'a/', [['b', '']]),
    'line 6, column 5: the key "b" is outside the exported prefix',
  ],
  [
    exported('json', '', [['b', '']]).replace('value', 'vaule'),
    'line 6, column 19: unknown field "vaule"',
  ],
])('rejects %j', async (content, problem) => {
  await expect(read(content)).rejects.toThrow(problem)
})

test.each([
  ['deep JSON', '{"a":'.repeat(100_000), '64 levels'],
  ['deep YAML', `a: ${'['.repeat(100_000)}`, '64 levels'],
  ['a long name', `{"${'k'.repeat(16_001)}":1}`, 'limit of 16000 characters'],
  [
    'many long keys',
    JSON.stringify({ ['k'.repeat(16_000)]: { ...Array(101).fill(1) } }),
    '100 keys longer than',
  ],
  ['a legacy code page', Buffer.from('A=1\nB=café', 'latin1'), 'line 2 is not valid UTF-8'],
])('rejects %s', async (_, content, problem) => {
  await expect(read(content)).rejects.toThrow(problem)
})

test.each(['{\n"a": "é\\nb"\n}\n', 'a: |-\n  é\n  b\n', 'a="é\nb"\n'])(
  'reads %j as Windows saves it',
  async (content) => {
    const windows = `\ufeff${content.replaceAll('\n', '\r\n')}`
    for (const bytes of [Buffer.from(windows), Buffer.from(windows, 'utf16le')]) {
      expect(await read(bytes)).toEqual({ a: fromText('é\nb') })
    }
  },
)

test('takes the format from the option, then the name, then the content', async () => {
  expect(await read('a=b: c')).toEqual({ a: 'b: c' })
  expect(await read('a=b: c', { name: 'x.YML' })).toEqual({ 'a=b': 'c' })
  expect(await read('a=b: c', { name: 'x.yml', format: 'env' })).toEqual({ a: 'b: c' })
  await expect(read('a: b', { name: '.env.local' })).rejects.toThrow('expected NAME=value')
})

test('places keys under the prefix', async () => {
  const keys = async (content: string, prefix: string) =>
    Object.keys(await read(content, { prefix }))
  expect(await keys('a: {x: 1}', 'a/')).toEqual(['a/a/x'])
  expect(await keys(exported('json', 'a/', [['a/x', '']]), 'b/')).toEqual(['b/x'])
  expect(await keys(etcdctl(kvs), 'b/')).toEqual(['b/a/x', 'b/a/y'])
  expect(await keys(etcdctl(kvs), 'a/')).toEqual(['a/x', 'a/y'])
  expect(await keys('__metastore: {x: 1}\na: 1', '')).toEqual(['a'])
})

describe('an export whose prefix is no folder', () => {
  const place = async (source: string, keys: string[], prefix?: string) => {
    const pairs = keys.map((key): [string, string] => [key, ''])
    const file = await readImportFile(Buffer.from(exported('json', source, pairs)), { prefix })
    return [file.entries.map(({ key }) => key), file.isPartial]
  }

  test.each([
    ['a', ['a/x'], 'b', ['b/x'], false],
    ['a', ['a/x'], 'b/', ['b/x'], false],
    ['a_', ['a_x'], 'b_', ['b_x'], false],
    ['a', ['a/x', 'ab'], undefined, ['a/x', 'ab'], false],
    ['a/x', ['a/x'], undefined, ['a/x'], false],
    ['a/x', ['a/x'], 'a/x', ['a/x'], false],
    ['a/x', ['a/x'], 'b/', ['b/x'], true],
    ['x', ['x'], 'b', ['b/x'], true],
    ['a/x.', ['a/x.'], 'b/', ['b/x.'], true],
  ])('%s with %j under %s gives %j', async (source, keys, prefix, placed, isPartial) => {
    expect(await place(source, keys, prefix)).toEqual([placed, isPartial])
  })

  test('does not move if it has the keys of neighbors', async () => {
    await expect(place('a', ['a/x', 'ab'], 'b/')).rejects.toThrow('outside "a/", such as "ab"')
  })
})

describe.each(['json', 'yaml'] as const)('a %s export', (format) => {
  test('restores any bytes', async () => {
    const bytes = fc.oneof(
      fc.uint8Array().map((array) => Buffer.from(array).toString('latin1')),
      fc.string(),
      fc
        .constantFrom('\ufeff', '\ufffd', '\r\n', '\x85', '\u2028', ' # ', 'null', 'é😀')
        .map(fromText),
    )
    const pairs = fc.uniqueArray(
      fc.tuple(
        bytes.map((key) => `${key}k`),
        bytes,
      ),
      { selector: ([key]) => key },
    )
    await fc.assert(
      fc.property(pairs, async (all) => {
        expect(await read(exported(format, '', all))).toEqual(Object.fromEntries(all))
      }),
      { numRuns: 20 },
    )
  })

  test('is readable by other parsers', () => {
    const text = exported(format, '', [
      [fromText('é'), '1'],
      ['\xff', '\0'],
    ])
    expect((format === 'json' ? JSON.parse(text) : parse(text)).entries).toEqual([
      { key: 'é', value: '1' },
      { keyBase64: '/w==', valueBase64: 'AA==' },
    ])
  })

  test('is rejected wherever it is cut', async () => {
    const text = exported(format, 'a', [['ab', 'c']]).trimEnd()
    for (let length = 0; length < text.length; length++) {
      await expect(read(text.slice(0, length))).rejects.toMatchObject({ name: 'ImportError' })
    }
  })
})

test.each([
  ['yaml', 'a: db', 'db'],
  ['yaml', 'a: "1.10"', '"1.10"'],
  ['yaml', 'a: 1.10', '1.10'],
  ['yaml', 'a: ""', ''],
  ['yaml', 'a:', 'null'],
  ['yaml', 'a: True', 'true'],
  ['yaml', 'a: !!binary /wA=', '\xff\0'],
  ['json', '{"a": "[1]"}', '"[1]"'],
  ['json', '{"a": "[1"}', '[1'],
  ['toml', 'a = "false"', '"false"'],
  ['env', 'a=80', '80'],
  ['env', 'a=[1, 2]', '[1, 2]'],
  ['env', 'a=1.10', '"1.10"'],
  ['env', 'a=4521e87', '"4521e87"'],
  ['env', 'a=0123e45', '0123e45'],
  ['env', 'a=null', '"null"'],
  ['properties', 'a="x"', '"\\"x\\""'],
])('stores the %s value %j as %s', async (format, text, a) => {
  expect(await read(text, { format })).toEqual({ a })
})

describe('a scalar that YAML versions read differently', () => {
  test.each([
    'no',
    'On',
    '0644',
    '1_000',
    '0b11',
    '+49',
    '0x1F',
    '0o17',
    '.5',
    '1.',
    '[a, NO]',
    '!!int "0x1F"',
  ])('%s is rejected', async (value) => {
    for (const typed of [undefined, true]) {
      await expect(read(`a:\n  b: ${value}`, { typed })).rejects.toThrow(
        /^line 2: "a\/b" has an unquoted .* put the text in quotes$/,
      )
    }
  })

  test('is located on every line, and not quoted', async () => {
    const reading = read('pin: 0471\nok: 1\nlist:\n  - off\nb: yes')
    await expect(reading).rejects.toThrow(/^line 1: "pin" (?!.*471).*\(also at lines 4, 5\)$/)
  })

  test('is accepted as a name, in quotes, and where only text can be meant', async () => {
    const file = 'on:\n  no: "no"\n0644: !!str 0644\nat: 12:30\nzip: 08540\nn: y\nb: no way'
    const values = { 'on/no': 'no', '0644': '0644', at: '12:30', zip: '08540', n: 'y', b: 'no way' }
    expect(await read(file)).toEqual(values)
  })
})

describe('typed', () => {
  test.each([
    ['"12345"', '"12345"'],
    ['9007199254740993', '9007199254740993'],
    ['1.0', '1.0'],
    ['[4521e87, 1e6, 1000e6]', '["4521e87",1e6,1000e6]'],
    ['[True, "0x1F", !!int "5", !!str 5]', '[true,"0x1F",5,"5"]'],
    ['[089, .inf, .nan, 2024-01-02, ., +]', '["089",".inf",".nan","2024-01-02",".","+"]'],
    ['', 'null'],
    ['{}', '{}'],
    ['|\n  é\n  "b"\n', fromText('"é\\n\\"b\\"\\n"')],
  ])('stores the YAML value %j as %s', async (value, a) => {
    expect(await read(`a: ${value}`, { format: 'yaml', typed: true })).toEqual({ a })
  })

  test.each([
    ['a.json', '{"a": "1", "b": 1}', { a: '"1"', b: '1' }],
    ['a.toml', 'a = 1_000\nb = 07:32:00', { a: '1000', b: '"07:32:00"' }],
    ['.env', 'A=1\nB=', { A: '"1"', B: '""' }],
    ['a.properties', 'a=\\u00e9\\n', { a: fromText('"é\\n"') }],
    ['-', exported('json', '', [['a', '"1"']]), { a: '"1"' }],
  ])('reads %s', async (name, text, values) => {
    expect(await read(text, { name, typed: true })).toEqual(values)
  })

  test('asks for the format if the type depends on it', async () => {
    await expect(read('port = 80', { typed: true })).rejects.toThrow('read "port" differently')
  })
})
