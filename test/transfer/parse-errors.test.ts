import { inspect } from 'node:util'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { jsonValues } from '../../src/client/values.js'
import { readConfigFile } from '../../src/member/configuration/index.js'
import { readImportFile } from '../../src/transfer/import-file.js'
import { questionAbout } from '../../src/ui/keys/syntax.js'

const secret = 'QZQZQZQZ'
/** Catches a part of the secret too. */
const leak = /QZ|ZQ/
const json = `{"db": {"password": "${secret}", "hosts": ["a", "${secret}"]}, "port": 1}`
const yaml = `name: a\npassword: ${secret}\ndb: {token: "${secret}"}\nkey: |\n  ${secret}\n`
const entry = `{"key": "a", "valueBase64": "${secret}"}`

const syntax = String.raw`" ' \ \u \x \U \ud800 ! !! !a! !< * & | > % @ { } [ ] , # ? - """ /*`
const insertions = [...syntax.split(' '), '`', '\n', '\n  ', '\t', '\0', '']

/** Replaces up to two characters in a few places, above all where a secret starts. */
function damaged(text: string): fc.Arbitrary<string> {
  const starts = [...text.matchAll(new RegExp(secret, 'g'))].flatMap(({ index }) => [
    index - 1,
    index,
  ])
  const place = fc.oneof(fc.constantFrom(...starts), fc.nat(text.length))
  const edit = fc.tuple(place, fc.nat(2), fc.constantFrom(...insertions))
  return fc
    .array(edit, { minLength: 1, maxLength: 3 })
    .map((edits) =>
      edits.reduce(
        (text, [at, cut, added]) => text.slice(0, at) + added + text.slice(at + cut),
        text,
      ),
    )
}

/** Returns what a user is told about the text. */
type Reader = (text: string) => unknown

const importing =
  (name: string): Reader =>
  async (text) =>
    (await readImportFile(Buffer.from(text), { name })).warnings

const starting: Reader = (text) => {
  const { problems, warnings } = readConfigFile({ text: 'a.yaml', origin: 'file' }, () => text)
  return [problems, warnings]
}

test.each<[string, string, Reader]>([
  ['JSON', json, importing('a.json')],
  ['YAML', yaml, importing('a.yaml')],
  ['TOML', `a = "${secret}"\n[db]\nb = { c = '${secret}' }\n`, importing('a.toml')],
  ['.env', `A=${secret}\nB="x\n${secret}"\n`, importing('a.env')],
  ['.properties', `a=${secret}\nb=x\\\n  ${secret}\n`, importing('a.properties')],
  ['a file without a name', `A=${secret}\nB="${secret}"\n`, importing('-')],
  [
    'an export',
    `{"metastoreExport": 1, "prefix": "", "entries": [${entry}], "complete": true}`,
    importing('-'),
  ],
  [
    "the server's file",
    `name: a\ninitial-cluster-token: ${secret}\ndiscovery-token: "${secret}"\n`,
    starting,
  ],
  ['JSON in the editor', json, (text) => questionAbout(json, text)],
  ['YAML in the editor', yaml, (text) => questionAbout(yaml, text)],
  ['JSON in the client', json, (text) => void jsonValues().decode(Buffer.from(text))],
])('no message about %s quotes a secret', async (_, text, read) => {
  const property = fc.property(damaged(text), async (text) => {
    const told = await (async () => read(text))().catch((error: unknown) => error)
    // File names in a stack trace can hold any letters.
    expect(inspect(told, { depth: 9 }).replace(/^ +at .*:\d+:\d+/gm, '')).not.toMatch(leak)
  })
  await fc.assert(property, { seed: 1, numRuns: 400 })
})

test.each([
  ['a.yaml', 'a: 1\npassword: !a!b', 'line 2, column 11: invalid YAML: unsupported YAML tag'],
  ['a.yaml', 'password: !abc\n  b: 1', 'line 1, column 11: unsupported YAML tag'],
  ['a.yaml', 'password: &a&b', 'line 1, column 11: an anchor has no value'],
  ['a.json', '{\n  "a": bare}', 'line 2, column 8: invalid JSON: unexpected text'],
  ['a.json', '{"a": 1, "a": 2}', 'line 1, column 10: duplicate key'],
  ['a.json', '{"a": "\\ud800"}', 'line 1, column 7: a string contains an unpaired surrogate'],
  ['a.yaml', 'a:\n  b: 1\n  b: 2', 'line 3, column 3: duplicate key'],
  ['a.yaml', 'a:\n  <<: 1', 'line 2, column 3: "<<" can only merge'],
  ['a.toml', `a = ${'['.repeat(70)}${']'.repeat(70)}`, 'line 1, column 68: nesting exceeds'],
  ['a.toml', 'a = 1\nb = bare', 'line 2, column 5: invalid TOML'],
  ['a.properties', 'a=\\u00\\\n  e9\\u', 'line 2, column 5: invalid \\u escape'],
])('locates the problem in %s holding %j', async (name, text, message) => {
  await expect(importing(name)(text)).rejects.toThrow(message)
})

test.each([
  ['a.toml', 'a = "\\U00515151"', /515151|5329233/],
  ['a.json', `{"a": "${secret}\\ud800"}`, leak],
  ['a.json', `{"metastoreExport": "${secret}"}`, leak],
  ['a.properties', `${secret}==\n#---\n${secret}==`, leak],
])('rejects %s holding %j without quoting it', async (name, text, quoted) => {
  await expect(importing(name)(text)).rejects.toSatisfy(({ message }) => !quoted.test(message))
})

test("locates an unknown alias in the server's file", () => {
  expect(() => starting('name: a\ndiscovery-token: *abc')).toThrow('line 2, column 18: an alias')
})

test("leaves out a value that a typo joined to its key in the server's file", () => {
  expect(inspect(starting(`{name: a, token:${secret}}`))).toContain('token:… in a.yaml')
})
