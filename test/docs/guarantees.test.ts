import { expect, test } from 'vitest'
import { listFiles } from '../tidy/source-tree.js'
import { read } from './pages.js'

const table = read('test/guarantees.md')
const testFiles = listFiles('test', (name) => name.endsWith('.ts'))

/** The cells of each table row, without the headers. */
function rowsIn(text: string): string[][] {
  const rows = text.matchAll(/^\| (?!---)(.*) \|$(?!\n\| ---)/gm)
  return [...rows].map(([, row]) => row.split(' | '))
}

/** Each list item and tolerated fault that the page promises, without its links. */
function guarantees(): string[] {
  const [promised] = read('docs/reference/guarantees.md')
    .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
    .split('\n## Faults that are not tolerated\n')
  const text = promised.replace(/^Not guaranteed:.*?^## /gms, '')
  const items = [...text.matchAll(/^- (.*)/gm)].map(([, item]) => item)
  return [...items, ...rowsIn(text).map(([fault]) => fault)]
}

/** The titles of `test(…)` and `test.each(…)(…)` in a file under test/, whatever its suffixes. */
function titlesIn(name: string): string[] {
  return testFiles
    .filter((path) => path.replace(/(\.slow|\.rare)?(\.test)?\.ts$/, '') === `test/${name}`)
    .flatMap((path) => [...read(path).matchAll(/(?:\btest|\))\(\s*(['"`])(.*?)\1,/g)])
    .map(([, , title]) => title)
}

test('every guarantee has one row in test/guarantees.md, in the same order', () => {
  const [promised] = table.split('\n## Further invariants\n')
  const starts = rowsIn(promised).map(([start]) => start)
  expect(starts.length).toBeGreaterThan(50)
  expect(
    guarantees().map((text) => starts.find((start) => text.startsWith(start)) ?? text),
  ).toEqual(starts)
})

test('every test that test/guarantees.md names exists', () => {
  const inRows = rowsIn(table).flatMap(([, tests = '']) => tests.split(/; (?=`)/))
  const quotes = new Set([...inRows, ...(table.match(/`[\w/-]+` "[^"]+"/g) ?? [])])
  const missing = [...quotes].filter((quote) => {
    const [, name = '', words = ''] = /^`([\w/-]+)`(?: "([^"]+)")?$/.exec(quote) ?? []
    return !titlesIn(name).some((title) => title.includes(words))
  })
  expect(missing).toEqual([])
})

test('the guarantees fit in 1,800 words', () => {
  expect(read('docs/reference/guarantees.md').match(/\S+/g).length).toBeLessThanOrEqual(1800)
})
