import { expect, test } from 'vitest'
import { readImportFile, toText } from '../../src/transfer/index.js'

async function read(content: string | Buffer, options = {}) {
  const { entries, warnings } = await readImportFile(Buffer.from(content), options)
  const values = Object.fromEntries(entries.map(({ key, value }) => [toText(key), toText(value)]))
  return { values, warnings }
}

// The expected values are those of java.util.Properties 17 and Python 3.11's tomllib.
const samples = {
  'app.properties': [
    '! note \\\nurl=jdbc\\:h2\\://x\ngreeting : Gr\\u00fc\\u00\\\n  df é\ndir C\\:\\\\d\\x\n' +
      'a\\ b="c" #4 \nlist=1,\\\n   2\nempty\n',
    {
      url: 'jdbc:h2://x',
      greeting: 'Grüß é',
      dir: 'C:\\dx',
      'a b': '"c" #4 ',
      list: '1,2',
      empty: '',
    },
  ],
  'app.toml': [
    'big = 9_223_372_036_854_775_807\nhex = "0xFF"\nf = +1.10\nat = 1979-05-27T07:32:00.999999-07:00\n' +
      '[db]\n"a.b".c = """\né\n\\u00e9"""\n[none]\n[[to]]\nx = [inf, 07:32:00]\n[[to]]\n[to.y]\nz = {k = true}\n',
    {
      big: '9223372036854775807',
      hex: '0xFF',
      f: '1.10',
      at: '1979-05-27T07:32:00.999999-07:00',
      'db/a.b/c': 'é\né',
      none: '{}',
      to: '[{"x":["inf","07:32:00"]},{"y":{"z":{"k":true}}}]',
    },
  ],
  consul: [
    '[\n{"key":"a/","flags":0,"value":""},\n{"key":"a/é","flags":0,"value":"ODA="}\n]\n',
    { 'a/': '', 'a/é': '80' },
  ],
} as const

test.each(Object.entries(samples))(
  'reads %s, also as Windows saves it',
  async (name, [text, values]) => {
    const windows = `\ufeff${text.replaceAll('\n', '\r\n')}`
    for (const content of [text, windows, Buffer.from(windows, 'utf16le')]) {
      expect(await read(content, { name, typed: false })).toEqual({ values, warnings: [] })
    }
  },
)

const profiles = 'a: 1\n---\n---\na: 2\n---\na: !custom 3\n'

test.each([
  ['-', 'a.b=x y\nc=1', { 'a.b': 'x y', c: '1' }],
  ['-', 'a: 1.10', { a: '1.10' }],
  ['-', 'a = 1.10', { a: '"1.10"' }],
  ['-', 'export a="x"', { a: 'x' }],
  ['-', 'a: "x"\nb:\n  c: 1 # note', { a: 'x', 'b/c': '1' }],
  ['-', '[db]\nport = 1', { 'db/port': '1' }],
  ['-', 'a = "x"\n[db]\nport = 1', { a: 'x', 'db/port': '1' }],
  ['-', 'a = [\n  1,\n]', { a: '[1]' }],
  ['.env.toml', 'a.b = 1', { 'a/b': '1' }],
  ['flat.ini', 'a = x y', { a: 'x y' }],
  ['flat.tfvars', 'a = "x"', { a: 'x' }],
  ['a.properties', Buffer.from('# é\na=1', 'latin1'), { a: '1' }],
])('reads %s holding %j', async (name, content, values) => {
  expect(await read(content, { name })).toEqual({ values, warnings: [] })
})

test.each([
  ['-', 'A="x"', { A: 'x' }, '.env and Java .properties read "A" differently'],
  ['-', 'a: "x"', { a: 'x' }, 'YAML and Java .properties read "a" differently'],
  ['-', 'a.b=1', { 'a.b': '1' }, '.env and TOML read "a.b" differently'],
  ['-', '[{"key":"a","flags":7,"value":"MQ=="}]', { a: '1' }, 'Consul flags are not imported'],
  ['a.properties', 'a=1\na=2', { a: '2' }, 'line 2: "a" is set again'],
  ['a.properties', Buffer.from('a=Grüß\r\n', 'latin1'), { a: 'Grüß' }, 'read as ISO 8859-1'],
])('warns about %s holding %j', async (name, content, values, warning) => {
  expect(await read(content, { name })).toEqual({
    values,
    warnings: [expect.stringContaining(warning)],
  })
})

test.each([
  'title="Shop"',
  'a.b=desk #4',
  'URL=jdbc\\:h2',
  'A=\\u00fc',
  'DIR=C:\\\\data',
  'a=1,\\\n  b=2',
  'a: \\u00fc',
  'a.b: desk #4',
  'a.b = 1',
])('reads the ambiguous %j as .env or YAML, with a warning', async (content) => {
  const { values } = await read(content, { format: content.includes('=') ? 'env' : 'yaml' })
  for (const name of ['-', 'app.conf']) {
    expect(await read(content, { name })).toEqual({
      values,
      warnings: [expect.stringContaining('differently')],
    })
  }
})

test.each(['a=1\nb 2', '! note\na=1'])('asks for the format of %j', async (content) => {
  for (const name of ['-', 'app.conf']) {
    await expect(read(content, { name })).rejects.toMatchObject({ option: 'format' })
  }
  await expect(read(content, { format: 'properties' })).resolves.toMatchObject({ warnings: [] })
})

test.each([
  ['a.ini', '[db]\nport = 1', 'INI is not supported'],
  ['a.ini', 'a = 1 ; note', 'INI is not supported'],
  ['-', '[db]\nhost = local', 'looks like INI'],
  ['-', '; note\n[db]\nhost = local', 'looks like INI'],
  ['-', '<a b="c: d"/>', 'XML is not supported'],
  ['a.properties', '<?xml version="1.0"?>\n<properties/>', 'XML is not supported'],
  ['a.tf', 'a = var.b', 'HCL is not supported'],
  ['-', 'job "a" {\n  b = 1\n}', 'looks like HCL'],
  ['a.properties', 'a=1\nb=C:\\users', 'line 2, column 5: invalid \\u escape'],
  ['a.properties', 'a=1\n\\\n#b', 'line 2, column 1: a backslash continues an empty line'],
  ['a.properties', 'a=1\n#---\na=2', 'Spring document separator at line 2'],
  [
    'a.properties',
    Buffer.from('a=\x80', 'latin1'),
    'line 1, column 3: the file is neither UTF-8 nor ISO',
  ],
  [
    'a.properties',
    Buffer.from('# \xe9\na=\xc3\xa9', 'latin1'),
    'line 2, column 3: the file is neither',
  ],
  [
    'a.properties',
    Buffer.from('\xef\xbb\xbfa=\xe9', 'latin1'),
    'line 1, column 1: the file is neither',
  ],
  ['a.properties', Buffer.from('a=é', 'utf16le'), 'UTF-16 without a byte order mark'],
  ['a.properties', Buffer.from('\ufeff中\ud8d8', 'utf16le'), 'not valid UTF-16LE'],
  ['a.toml', 'a = 1\na = 2', 'line 2, column 1: invalid TOML'],
  ['a.toml', 'a = 2023-02-30', 'line 1, column 14: invalid TOML'],
  ['a.toml', `a = ${'['.repeat(65)}${']'.repeat(65)}`, '64 levels'],
  ['a.toml', `${'a.'.repeat(65)}a = 1`, '64 levels'],
  ['-', '[{"key":"a","value":"port"}]', 'found an array'],
  ['-', '[{"key":"a","flags":0,"value":"MQ="}]', 'not valid base64'],
])('rejects %s holding %j', async (name, content, problem) => {
  await expect(read(content, { name })).rejects.toThrow(problem)
})

test('reads the chosen YAML document, not counting empty ones', async () => {
  await expect(read(profiles)).rejects.toMatchObject({ option: 'document' })
  expect((await read(profiles, { document: 1 })).values).toEqual({ a: '1' })
  expect((await read(profiles, { document: 2 })).values).toEqual({ a: '2' })
  await expect(read(profiles, { document: 4 })).rejects.toThrow('start at lines 1, 4, 6')
  await expect(read('{"a":1}', { document: 2 })).rejects.toThrow('only YAML')
})
