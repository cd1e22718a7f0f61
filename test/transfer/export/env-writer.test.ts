import { expect, test } from 'vitest'
import { writeConfigFile } from '../../../src/transfer/index.js'

test.each([
  ["it's", [undefined, 'compose', 'sh']],
  ['a "b"\nADMIN=1', [undefined, 'compose', 'sh']],
  ['it\'s "b"\nADMIN=1', ['compose', 'sh']],
  ['a\rb', ['compose', 'sh']],
  ["it's `b`", ['sh']],
])('%j is written only for the readers %j', async (value, readers) => {
  for (const reader of [undefined, 'compose', 'sh'] as const) {
    const options = { format: 'env', prefix: '', isTyped: false, reader } as const
    const file = writeConfigFile([{ key: 'note', value }], options)
    if (readers.includes(reader)) expect((await file).warnings).toEqual([])
    else await expect(file).rejects.toThrow(/"note": .*would misread.*--reader sh/)
  }
})
