import { expect, test } from 'vitest'
import { importLimits, readImportFile } from '../../src/transfer/index.js'

const read = (text: string) => readImportFile(Buffer.from(text))

test.each([
  ['arrays', (alias: string) => `[${alias}, ${alias}]`, 'x'],
  ['mappings', (alias: string) => `{a: ${alias}, b: ${alias}}`, 'x'.repeat(10_000)],
])('rejects aliases that expand exponentially in %s', async (_, twice, leaf) => {
  const levels = Array.from({ length: 40 }, (_, n) => `a${n + 1}: &a${n + 1} ${twice(`*a${n}`)}`)
  await expect(read(`a0: &a0 ${leaf}\n${levels.join('\n')}`)).rejects.toThrow(
    /^line \d+: the file exceeds the limit/,
  )
})

test('rejects a large YAML file before parsing it', async () => {
  await expect(read(`a: ${'x'.repeat(importLimits.yamlBytes)}`)).rejects.toThrow('16 MiB for YAML')
})

test('finds a duplicate at the end of a wide YAML mapping', async () => {
  const lines = Array.from({ length: 20_000 }, (_, n) => `k${n}: 1\n`)
  await expect(read(`${lines.join('')}k0: 2`)).rejects.toThrow(
    'line 20001, column 1: duplicate key "k0"',
  )
})
