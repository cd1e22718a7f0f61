import { join } from 'node:path'
import { expect, test } from 'vitest'
import { read } from './pages.js'

const [, firstPart] = read('docs/README.md').split(/^## /m)
const pages = [...firstPart.matchAll(/^- \[.*\]\((.*)\)$/gm)].map(([, path]) => join('docs', path))

test('the index starts with a short manual of thirteen pages', () => {
  expect(firstPart).toMatch(/^Short manual\n/)
  expect(new Set(pages).size).toBe(13)
})

test('the short manual has under 11,500 words (move detail to an optional page)', () => {
  // Counts as `wc -w` does, so code and table markup are included.
  const words = pages.flatMap((page) => read(page).match(/\S+/g))
  expect(words.length).toBeLessThan(11_500)
})
