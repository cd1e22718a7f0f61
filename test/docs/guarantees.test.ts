import { expect, test } from 'vitest'
import { read } from './pages.js'

const page = read('docs/reference/guarantees.md')

/** The titles of `test(…)` and `test.each(…)(…)` in a file under test/. */
function titlesIn(path: string): string[] {
  const calls = read(`test/${path}`).matchAll(/(?:\btest|\))\(\s*(['"`])(.*?)\1,/g)
  return [...calls].map(([, , title]) => title)
}

// paths.test.ts checks the files that are named without a title.
test('every test title that the guarantees quote exists in its file', () => {
  const quotes = [...page.matchAll(/`([\w./-]+\.ts)`\s+"([^"]+)"/g)]
  expect(quotes.length).toBeGreaterThan(10)
  const missing = quotes.filter(
    ([, path, words]) => !titlesIn(path).some((title) => title.includes(words)),
  )
  expect(missing.map(([quote]) => quote)).toEqual([])
})

test('every guarantee names a test', () => {
  const rows = page.split('\n').filter((line) => line.startsWith('|'))
  const lastCell = /\| (Test|---|Simulator|Explorer|The same|[^|]*\.ts`[^|]*) \|$/
  expect(rows.filter((row) => !lastCell.test(row))).toEqual([])
})
