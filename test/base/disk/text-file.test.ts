import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readTextFile } from '../../../src/base/disk/text-file.js'
import { decodeText } from '../../../src/base/encoding/text-decoding.js'

const text = 'name: é€😀\ufffd\n'

function utf32(source: string): Buffer {
  return Buffer.from(Uint32Array.from([...source], (each) => each.codePointAt(0) ?? 0).buffer)
}

test.each([
  ['UTF-8', (source: string) => Buffer.from(source)],
  ['UTF-16LE', (source: string) => Buffer.from(source, 'utf16le')],
  ['UTF-16BE', (source: string) => Buffer.from(source, 'utf16le').swap16()],
])('decodes %s with a byte order mark', (_, encode) => {
  expect(decodeText(encode(`\ufeff${text}`))).toBe(text)
  expect(decodeText(encode(''))).toBe('')
})

test('normalizes line endings and drops the marks of concatenated files', () => {
  expect(decodeText(Buffer.from('a\r\nb\r\ufeffc\n\x1a'))).toBe('a\nb\nc\n')
})

test('decodes UTF-8 without a byte order mark', () => {
  expect(decodeText(Buffer.from(text))).toBe(text)
})

const marked = `\ufeff${text}`

test.each([
  ['in Latin-1', Buffer.from('a\r\n# café\n', 'latin1'), 'line 2 is not valid UTF-8 at column 6'],
  ['in UTF-16LE without a mark', Buffer.from(text, 'utf16le'), 'UTF-16 without a byte order mark'],
  ['in UTF-16BE without a mark', Buffer.from('a', 'utf16le').swap16(), 'UTF-16 without'],
  ['in UTF-32LE', utf32(marked), 'UTF-32'],
  ['in UTF-32BE', utf32(marked).swap32(), 'UTF-32'],
  ['zeroed by a crash', Buffer.alloc(64), 'NUL bytes'],
  ['with UTF-16 appended', Buffer.from('a: 1\nb\0:\0'), 'NUL bytes'],
  ['cut within a unit', Buffer.from(marked, 'utf16le').subarray(0, 7), 'not valid UTF-16LE'],
])('rejects a file %s', (_, bytes, problem) => {
  expect(() => decodeText(bytes)).toThrow(problem)
})

test('reads a file up to the limit', () => {
  const directory = mkdtempSync(join(tmpdir(), 'text-file-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const path = join(directory, 'file')
  writeFileSync(path, 'a\r\nb')
  expect(readTextFile(path, 4)).toBe('a\nb')
  expect(() => readTextFile(path, 3)).toThrow('exceeds the limit of 3 bytes')
})
