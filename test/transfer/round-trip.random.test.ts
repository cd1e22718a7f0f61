// With default flags, what a file says reaches every reader.

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { spellingAt } from '../../src/base/encoding/exact-json.js'
import { buildEnvironment, layersOf } from '../../src/cli/commands/run/environment.js'
import { schemaProblems } from '../../src/schema/schema-check.js'
import { mergeSettings, settingsOf } from '../../src/settings/config/config-tree.js'
import { readDocument } from '../../src/transfer/import-formats.js'
import {
  type ConfigFormat,
  planImport,
  readImportFile,
  writeConfigFile,
} from '../../src/transfer/index.js'
import { cases } from '../support/effort.js'
import { awkwardText, exported, typedValue } from './config-arbitraries.js'

const nestedFormats = ['nested-json', 'nested-yaml', 'toml'] as const
const flatFormats = ['env', 'properties'] as const

const lookalike = fc
  .tuple(
    fc.constantFrom('', '', ' '),
    fc.oneof(fc.constantFrom('null', 'false', '1.10', '-0', '1e400', '""'), typedValue('env')),
    fc.constantFrom('', '', '\n'),
  )
  .map((parts) => parts.join(''))
const text = fc.oneof(awkwardText, lookalike)
const quoted = text.map((each) => JSON.stringify(each))

/** Pairs of a name that every format keeps, and a value as JSON. */
const settings = (value: fc.Arbitrary<string>) =>
  fc
    .array(value, { minLength: 1, maxLength: 9 })
    .map((all) => all.map((json, at) => [`V${at}`, json]))

const mapped = (pairs: string[][], convert: (json: string) => unknown) =>
  Object.fromEntries(pairs.map(([name, json]) => [name, convert(json)]))

function variableOf(json: string): string {
  if (json === 'null') return ''
  return json.startsWith('"') ? JSON.parse(json) : json
}

/** JavaScript has no number for a larger integer, so it keeps its digits as a string. */
function parsedOf(json: string): unknown {
  return JSON.parse(
    json.replace(/"(?:[^"\\]|\\.)*"|(\d{16,})/g, (all, big) => (big ? `"${big}"` : all)),
  )
}

/** A schema validates a large integer by its digits, which the program gets as a string. */
function withDigits(parent) {
  const read = ([name, value]) => {
    if (typeof value === 'object' && value !== null) return [name, withDigits(value)]
    const spelling = typeof value === 'number' && spellingAt(parent, name)
    const isInexact = /^-?\d+$/.test(spelling) && !Number.isSafeInteger(value)
    return [name, spelling && (isInexact || !Number.isFinite(+spelling)) ? spelling : value]
  }
  const entries = Object.entries(parent).map(read)
  return Array.isArray(parent) ? entries.map(([, value]) => value) : Object.fromEntries(entries)
}

/** Imports a file of the pairs, and gives the result to each reader. */
async function imported(format: ConfigFormat, pairs: string[][], written?: string) {
  const bytes = Buffer.from(written ?? (await exported(format, pairs, true)).text)
  const read = (typed?: boolean) =>
    readImportFile(bytes, { format: format.replace('nested-', '') as never, prefix: 'p/', typed })
  const file = await read()
  const { entries } = file
  const layer = entries.map(({ key, value }) => ({
    key: Buffer.from(key, 'latin1'),
    value: Buffer.from(value, 'latin1'),
  }))
  const snapshot = { layers: [layer] }
  let validated: unknown
  schemaProblems((value) => (validated = withDigits(value)), 'p/', entries)
  const options = { inherited: {}, allowed: [], isTyped: true }
  return {
    variables: Object.fromEntries(buildEnvironment(layersOf(snapshot, ['p/']), options)),
    config: mergeSettings(settingsOf(snapshot, ['p/'], { decode: String })),
    validated,
    driftOverTyped: planImport(file, (await read(true)).entries, {}).changes,
    async expectExports(formats: readonly ConfigFormat[]) {
      for (const format of formats) {
        const { text } = await writeConfigFile(entries, {
          format,
          prefix: 'p/',
          isTyped: true,
          reader: 'sh',
        })
        expect(text).toBe((await exported(format, pairs, true)).text)
      }
    },
  }
}

test.each(nestedFormats)('%s keeps its values, types and spellings', async (format) => {
  const property = fc.property(settings(fc.oneof(quoted, typedValue(format))), async (pairs) => {
    const { expectExports, ...readers } = await imported(format, pairs)
    const object = mapped(pairs, parsedOf)
    const variables = mapped(pairs, variableOf)
    expect(readers).toEqual({ variables, config: object, validated: object, driftOverTyped: [] })
    await expectExports([format, 'nested-json', 'nested-yaml', ...flatFormats])
  })
  await fc.assert(property, { numRuns: cases(50) })
})

test.each(flatFormats)('%s keeps its text', async (format) => {
  const property = fc.property(settings(quoted), async (pairs) => {
    const { variables, config, validated, driftOverTyped, expectExports } = await imported(
      format,
      pairs,
    )
    expect([variables, validated, driftOverTyped]).toEqual([mapped(pairs, variableOf), config, []])
    for (const [name, text] of Object.entries(variables)) {
      if (config[name] instanceof Object) expect(config[name]).toEqual(parsedOf(text))
      else expect(String(config[name])).toBe(text)
    }
    await expectExports(flatFormats)
  })
  await fc.assert(property, { numRuns: cases(50) })
})

const ordinaryNumbers = ['0', '-7', '80', '1.10', '1e6', '25e3', '1.5E-7']
const lookalikes = ['0x01000000', '0o640', '0b11', '0644', '4521e87', '0e12345', '+49', '.5', '1.']
const spelling = fc.oneof(
  fc.stringMatching(/^[+-]?(0[xob])?[0-9]{1,20}$/),
  fc.stringMatching(/^[0-9]{3,8}[ea][0-9]{3}$/),
  fc.stringMatching(/^[0-9]{4,8}e[0-9]{2}$/),
)

/** Each has the unquoted value once alone, and once in an array. */
const files: Record<ConfigFormat, (value: string) => string> = {
  'nested-json': (value) => `{"V": ${value}, "L": [${value}]}`,
  'nested-yaml': (value) => `V: ${value}\nL: [${value}]`,
  toml: (value) => `V = ${value}\nL = [${value}]`,
  env: (value) => `V=${value}\nL=[${value}]`,
  properties: (value) => `V=${value}\nL=[${value}]`,
}

test.each([...nestedFormats, ...flatFormats])(
  '%s keeps a spelling or rejects it',
  async (format) => {
    const property = fc.property(spelling, async (value) => {
      const readers = await imported(format, [], files[format](value)).catch((error) => {
        expect(nestedFormats).toContain(format)
        expect(error.message).toMatch(/^line 1\b/)
      })
      if (readers === undefined) return
      const { variables, config } = readers
      const given = [variables.V, variables.L, config.V, config.L]
      const texts = given.map((each) => (Object.is(each, -0) ? '-0' : `${each}`))
      // An array's -0 prints as 0.
      if (value === '-0') texts.pop()
      expect(new Set(texts.map((each) => each.replace(/["[\]]/g, '')))).toEqual(new Set([value]))
    })
    const examples = lookalikes.map((value): [string] => [value])
    await fc.assert(property, { numRuns: examples.length + cases(50), examples })
  },
)

test.each(nestedFormats)('%s imports ordinary numbers as numbers', async (format) => {
  for (const value of ordinaryNumbers) {
    const { variables, config } = await imported(format, [], files[format](value))
    expect([variables.V, config]).toEqual([value, { V: Number(value), L: [Number(value)] }])
  }
})

test.each(nestedFormats)('%s exports a stored hash as a string', async (format) => {
  const pairs = Object.entries({ V: '4521e87', L: '[4521e87]' })
  expect((await imported(format, pairs)).config).toEqual({ V: '4521e87', L: ['4521e87'] })
})

test('a schema file is not respelled either', async () => {
  const schema = await readDocument(Buffer.from('enum: [+49, 0x1F, 4521e87, on, 1e6]'), 'a.yaml')
  expect(schema.value).toEqual({ enum: ['+49', '0x1F', '4521e87', 'on', 1e6] })
})
