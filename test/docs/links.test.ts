import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { projectRoot } from '../tidy/source-tree.js'
import { manual, pages, read, shipped } from './pages.js'

function prose(page: string): string {
  return read(page).replace(/^ *```.*?^ *```/gms, '')
}

/** The relative links of a page, with paths from the project root. */
function linksOf(page: string) {
  return [...prose(page).matchAll(/\]\(([^)\s]+)\)/g)]
    .map(([, target]) => target)
    .filter((target) => !/^\w+:/.test(target))
    .map((target) => {
      const [path, anchor] = target.split('#')
      return { page, path: path === '' ? page : join(dirname(page), path), anchor }
    })
}

/** GitHub's anchors for the headings of a page. */
function anchorsOf(page: string): string[] {
  return [...prose(page).matchAll(/^#+ (.*)/gm)].map(([, heading]) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\d _-]/gu, '')
      .replaceAll(' ', '-'),
  )
}

test('every link leads to an existing file and heading', () => {
  const broken = pages.flatMap(linksOf).filter(({ path, anchor }) => {
    if (!existsSync(join(projectRoot, path))) return true
    return anchor !== undefined && !anchorsOf(path).includes(anchor)
  })
  expect(broken).toEqual([])
})

test('the packaged pages link only to packaged files', () => {
  const { files } = JSON.parse(read('package.json'))
  const roots = files.map((pattern) => pattern.split('/')[0])
  expect(
    shipped.flatMap(linksOf).filter(({ path }) => !roots.includes(path.split('/')[0])),
  ).toEqual([])
})

test('the README leads to the index, and the index to every page of the manual', () => {
  const index = 'docs/README.md'
  expect(linksOf('README.md').map(({ path }) => path)).toContain(index)
  const linked = [index, ...linksOf(index).map(({ path }) => path)]
  expect(manual.filter((page) => !linked.includes(page))).toEqual([])
})

test('each link in the index has the title of its page', () => {
  const links = [...read('docs/README.md').matchAll(/^- \[(.*)\]\((.*)\)$/gm)]
  const titles = links.map(([, , path]) => /^# (.*)/m.exec(read(join('docs', path)))?.[1])
  expect(links.map(([, text]) => text)).toEqual(titles)
  expect(links.length).toBeGreaterThan(14)
})

test('the README is under 10 KB', () => {
  expect(Buffer.byteLength(read('README.md'))).toBeLessThan(10_000)
})
