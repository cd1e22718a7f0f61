import { parseEnv } from 'node:util'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { buildEnvironment, layersOf } from '../../../../src/cli/commands/run/environment.js'
import { ExportContent } from '../../../../src/cli/commands/transfer/export-content.js'
import { readInvocation } from '../../../../src/cli/parsing/command-line.js'
import { mergeSettings, settingsOf } from '../../../../src/settings/config/config-tree.js'

/** Gives the same layers of keys and values to each consumer. */
function consumers(...values) {
  const prefixes = values.map((_, at) => `p${at}/`)
  const stored = (encode) => ({
    layers: values.map((layer, at) =>
      Object.entries(layer).map(([key, value]) => ({
        key: encode(prefixes[at] + key),
        value: encode(value),
      })),
    ),
  })
  const snapshot = stored((text) => Buffer.from(text))
  return {
    config: () => mergeSettings(settingsOf(snapshot, prefixes, { decode: String })),
    /** Leaves out the variables that repeat another in the key's own spelling. */
    run: (options = {}) =>
      Object.fromEntries(
        [
          ...buildEnvironment(layersOf(snapshot, prefixes), {
            inherited: {},
            allowed: [],
            isTyped: true,
            ...options,
          }),
        ].filter(([name]) => name === name.toUpperCase()),
      ),
    async exported(...flags) {
      const words = ['export', ...prefixes, '--typed', '--format', ...flags]
      const source = new ExportContent(readInvocation({ words, environment: {} }), { write() {} })
      const { content } = await source.render(
        stored((text) => Buffer.from(text).toString('latin1')),
      )
      return content.toString()
    },
  }
}

const isObject = (value) => value instanceof Object && !Array.isArray(value)
const scalar = fc.constantFrom(1, 2, true, null, 'é', '1.10', '}",:', [1, 2], [{ a: 3 }], {})
const objects = (depth) =>
  fc.dictionary(
    fc.constantFrom('a', 'b'),
    depth === 0 ? scalar : fc.oneof(scalar, objects(depth - 1)),
    { minKeys: 1, noNullPrototype: true },
  )

/** Splits an object into keys of up to `depth` names. */
const split = (object, depth, folder = '') =>
  Object.entries(object).flatMap(([name, value]) =>
    depth > 1 && isObject(value) && Object.keys(value).length > 0
      ? split(value, depth - 1, `${folder}${name}/`)
      : [[folder + name, JSON.stringify(value)]],
  )

function merge(base, override) {
  if (!isObject(base) || !isObject(override)) return override
  const fields = Object.entries(override).map(([name, value]) => [name, merge(base[name], value)])
  return { ...base, ...Object.fromEntries(fields) }
}

test('config, run and export agree on random layers', async () => {
  const layer = fc.tuple(objects(2), fc.integer({ min: 1, max: 3 }))
  await fc.assert(
    fc.property(fc.array(layer, { minLength: 2, maxLength: 4 }), async (layers) => {
      const { config, run, exported } = consumers(
        ...layers.map(([object, depth]) => Object.fromEntries(split(object, depth))),
      )
      const expected = layers.map(([object]) => object).reduce(merge)
      expect(config()).toEqual(expected)
      expect(JSON.parse(await exported('nested-json'))).toEqual(expected)
      expect(parseEnv(await exported('env'))).toEqual(run())
      // A key that has no place in the tree keeps its variable, so there can be more.
      const spring = { names: 'spring' }
      expect(run(spring)).toMatchObject(
        consumers(Object.fromEntries(split(expected, 1))).run(spring),
      )
    }),
    { numRuns: 100 },
  )
})

test('merged objects keep their names and the spelling of their numbers', async () => {
  const { run, exported } = consumers(
    { a: '{ "x/y": 1.10, "\\u00e9": 1 }' },
    { a: '{"é":9007199254740993}' },
    { 'a/z': 'text' },
  )
  const merged = '{"x/y":1.10,"é":9007199254740993,"z":"text"}'
  expect(run()).toEqual({ A: merged, A_Z: 'text' })
  expect((await exported('nested-json')).replace(/\s/g, '')).toBe(`{"a":${merged}}`)
  expect(run({ isTyped: false }).A).toBe('{"é":9007199254740993}')
})

test('a key overrides a field of an object that is split', async () => {
  const { exported } = consumers({ db: '{"host":"a","size":1}' }, { 'db/host': 'b' })
  expect(await exported('properties', '--names', 'spring')).toBe('db.host=b\ndb.size=1\n')
})

test('keys that form no tree keep their variables, and fail a nested export', async () => {
  const { run, exported } = consumers({ a: '{"b":1}', 'a/b': '2', c: '3' }, { 'c/d': '4' })
  expect(run()).toEqual({ A: '{"b":1}', A_B: '2', C: '3', C_D: '4' })
  await expect(exported('toml')).rejects.toThrow('"p0/a", "p0/a/b"')
})
