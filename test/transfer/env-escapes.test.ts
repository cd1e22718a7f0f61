// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references have this syntax

import { expect, test } from 'vitest'
import { readImportFile } from '../../src/transfer/index.js'
import { expandReferences, untypedText } from '../../src/transfer/keys/index.js'

const read = (value: string, options = {}) =>
  readImportFile(Buffer.from(`A=hunter2\nB=${value}\n`), { prefix: 'p/', ...options })

const quoted = [
  ["'Set ${A} first'", 'Set ${A} first'],
  ["'$${A} $$ ${A:?x'", '$${A} $$ ${A:?x'],
  ['`${A}`', '${A}'],
  ['"\\n\\${A} ${A}"', '\n${A} hunter2'],
  ['"\\$${A} \\$\\${A} $\\${A} \\\\${A}"', '$hunter2 $${A} $${A} \\hunter2'],
  ['"${GONE:-\\${A}}"', '${A}'],
  ['\\${A} \\\\${A} \\$A', '${A} \\\\hunter2 \\$A'],
  ['\'{"${A}":"${A}"}\'', '{"${A}":"${A}"}'],
]

test.each(quoted)('with expand, %s is expanded to %j', async (value, result) => {
  for (const typed of [undefined, true]) {
    const { entries, warnings } = await read(value, { expand: true, format: 'env', typed })
    const layer = { prefix: 'p/', entries: entries.map(({ key, value }) => [key.slice(2), value]) }
    const { layers } = expandReferences([layer], { isTyped: true, maxInsertedMiB: 1 })
    expect([untypedText(layers[0].entries[1][1]), warnings]).toEqual([result, []])
  }
})

test.each(quoted)('without expand, the key of %s is named', async (value) => {
  const { warnings } = await read(value, { format: 'env' })
  expect(warnings).toEqual([expect.stringMatching(/^"p\/B": .*add --expand/)])
})

test('without expand, the text is stored as it is, also in a file of unknown format', async () => {
  expect((await read("'${A}'")).entries[1].value).toBe('${A}')
  expect((await read("'${A}'", { expand: true })).entries[1].value).toBe('$${A}')
})

test.each(['"${A} $${A}"', '${A:-x}', "'$A $$ ${ {x}'", '"\\$5 ${A}"'])(
  '%s needs no warning',
  async (value) => {
    expect((await read(value, { format: 'env' })).warnings).toEqual([])
  },
)
