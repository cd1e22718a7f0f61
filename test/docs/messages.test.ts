import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { errorCodesPage, errorCodesPagePath } from '../../scripts/generate/error-codes-page.js'

const root = join(import.meta.dirname, '..', '..')
const read = (path: string): string => readFileSync(join(root, path), 'utf8')

test('every message quoted in the troubleshooting page exists in the source', () => {
  const source = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .flatMap((path) => read(join('src', path)).split('\n'))
    .filter((line) => !/^\s*(\/\/|\/?\*)/.test(line))
    .join('\n')
  const firstCells = read('docs/operations/troubleshoot.md').match(/^\| `[^|]+/gm) ?? []
  const messages = firstCells.flatMap((cell) => cell.split('`').filter((_, i) => i % 2 === 1))

  expect(messages.length).toBeGreaterThan(10)
  expect(messages.filter((message) => !source.includes(message))).toEqual([])
})

test('the error code page is up to date (run `npm run generate`)', () => {
  expect(read(errorCodesPagePath)).toBe(errorCodesPage())
})

test('the error code page has the status that is sent, where the catalogue has another', () => {
  expect(errorCodesPage()).toContain('| `too-many-requests` | UNKNOWN |')
})
