import { join } from 'node:path'
import { expect, test } from 'vitest'
import { manual, read } from './pages.js'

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

test('the pages that are not generated have under 39,000 words', () => {
  const generated = /\/(flags|node-api|http-routes|metrics|problems|error-codes)\.md$/
  const written = manual.filter((page) => !generated.test(page))
  expect(written.flatMap((page) => read(page).match(/\S+/g)).length).toBeLessThan(39_000)
})
