import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { projectRoot } from '../tidy/source-tree.js'
import { manual, pages, read, shipped } from './pages.js'

function prose(page: string): string {
  return readFileSync(join(projectRoot, page), 'utf8').replace(/^ *```.*?^ *```/gms, '')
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
  const { files } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'))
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

test('every source file that a page names exists', () => {
  const missing = pages.flatMap((page) => {
    const roots = [dirname(page), 'src', 'test', '.'].map((root) => join(projectRoot, root))
    return [...prose(page).matchAll(/`([\w./-]+\.tsx?)`/g)]
      .filter(([, path]) => !roots.some((root) => existsSync(join(root, path))))
      .map(([, path]) => `${page} names ${path}`)
  })
  expect(missing).toEqual([])
})

test('the README is under 10 KB', () => {
  expect(readFileSync(join(projectRoot, 'README.md')).length).toBeLessThan(10_000)
})

test('the hand-written manual is under 45,000 words', () => {
  const written = manual.map(read).filter((text) => !/^<!-- Generated /m.test(text))
  expect(written.join('\n').split(/\s+/).length).toBeLessThan(45_000)
})
