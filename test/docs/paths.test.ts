import { existsSync, readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { listFiles, projectRoot } from '../tidy/source-tree.js'
import { pages, read } from './pages.js'
import { sourceTexts } from './source-texts.js'

const folders = ['src', 'test', 'scripts', 'docs', 'proto', 'deploy', '.ci', '.github']
const modules = readdirSync(join(projectRoot, 'src')).filter((name) => !name.includes('.'))

/** Files of a build, and of protobuf. */
const elsewhere = ['THIRD-PARTY.md', 'dist/ui/licenses.md', 'google/protobuf/descriptor.proto']
const existing = [
  ...readdirSync(projectRoot),
  ...folders.flatMap((folder) => listFiles(folder, () => true)),
  // The example's own folder can have a node_modules, which links back to the project.
  'examples/shop/README.md',
  'examples/work-queue.ts',
  ...['src', 'scripts', 'test'].flatMap((folder) =>
    listFiles(`examples/shop/${folder}`, () => true),
  ),
  ...elsewhere,
]
  .map((path) => `/${path}/`)
  .join('\n')

const fromRoot = `(?:${folders.join('|').replaceAll('.', '\\.')})/[\\w./-]*`
const file = '[\\w./-]*\\w\\.(?:tsx?|proto|md)\\b'
const subfolder = `(?:${modules.join('|')})/[\\w/-]*/(?!\\w)`
const named = new RegExp(`(?<![\\w./*$@<>{}~-])(?:${fromRoot}|${file}|${subfolder})`, 'g')

/** A path may leave out its leading folders. */
function missingPathsIn(text: string): string[] {
  return (text.replace(/https?:\S+/g, '').match(named) ?? [])
    .map((path) => path.replace(/^(\.\.?\/)+|[./]+$/g, ''))
    .filter((path) => !existing.includes(`/${path}/`))
}

test('a file or folder that has moved is reported', () => {
  const text = 'See base/error-catalogue.ts, `store/raft/`, src/raft, wire/methods.ts and src/base.'
  expect(missingPathsIn(text)).toEqual(['base/error-catalogue.ts', 'store/raft', 'src/raft'])
})

test('every path in a proto, a source comment or a page exists, as does every page in a message', () => {
  // The changelog names files that a release has deleted.
  const current = pages.filter((page) => page !== 'CHANGELOG.md')
  const texts = [
    ...[...listFiles('proto', () => true), ...current].map((path) => [path, read(path)]),
    ...sourceTexts.map(({ path, comments, literals }) => [
      path,
      [...comments, ...literals.filter((text) => text.includes('docs/'))].join('\n'),
    ]),
  ]
  expect(
    texts.flatMap(([path, text]) => missingPathsIn(text).map((each) => `${path} names ${each}`)),
  ).toEqual([])
})

test('a page names a source file from its own folder, src, test or the root', () => {
  const missing = pages.flatMap((page) => {
    const roots = [dirname(page), 'src', 'test', '.'].map((root) => join(projectRoot, root))
    return [...read(page).matchAll(/`([\w./-]+\.tsx?)`/g)]
      .filter(([, path]) => !roots.some((root) => existsSync(join(root, path))))
      .map(([, path]) => `${page} names ${path}`)
  })
  expect(missing).toEqual([])
})
