import { expect, test } from 'vitest'
import { nameStyles } from '../../../src/transfer/keys/flat-settings.js'
import { mergeFlat } from '../../../src/transfer/keys/index.js'
import { textsOfKey, variablesOf } from '../../../src/transfer/keys/variables.js'

const keys = ['db/host', 'http_proxy', 'a.b-c', 'a[0]', 'a:b', '/a', '1st', 'é', '']
const values = ['text', '"quoted"', 'null', '[1,"a"]', '{"a":{"b":1}}', '']

test.each([undefined, ...nameStyles])(
  'the variables of a single key are the same either way: %s',
  (names) => {
    for (const options of [true, false].map((isTyped) => ({ isTyped, names }))) {
      for (const [key, value] of keys.flatMap((key) => values.map((value) => [key, value]))) {
        const { variables } = variablesOf([[key, value]], options)
        const expected = variables.map(({ name, text }) => [name, text])
        expect([...textsOfKey(key, value, options)]).toEqual(expected)
      }
    }
  },
)

test.each([undefined, ...nameStyles])('merging a single layer examines no key: %s', (names) => {
  const entries = ['a/b', 'a/c', 'a', 'd'].map((key) => [key, '{"b":1}'] as const)
  const layers = [{ prefix: 'p/', entries }]
  const options = { isTyped: true, names }
  expect(mergeFlat(layers, options, () => expect.unreachable())).toEqual(layers)
  const withEmpty = mergeFlat([...layers, { prefix: 'q/', entries: [] }], options, (key) => key)
  expect(withEmpty[0]).toEqual(layers[0])
})
