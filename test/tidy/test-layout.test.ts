import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { listFiles, projectRoot } from './source-tree.js'

/** The folders of test/ that belong to no single module. */
const suites = [
  'bench',
  'browser',
  'cluster',
  'compat',
  'contract',
  'docs',
  'guest',
  'kubernetes',
  'linux',
  'package',
  'power-loss',
  'remedies',
  'runner',
  's3',
  'sim',
  'storage',
  'support',
  'tidy',
  'upgrade',
]

const files = listFiles('test', (name) => name.endsWith('.test.ts'))

test('outside the suites, each folder with tests has a counterpart in src/', () => {
  const withoutCounterpart = [...new Set(files.map(dirname))]
    .filter((folder) => !suites.includes(folder.split('/')[1]))
    .filter((folder) => !existsSync(join(projectRoot, folder.replace('test', 'src'))))
  expect(withoutCounterpart).toEqual([])
})

test('a fast test is named *.random.test.ts exactly if the effort scales its cases', () => {
  const isScaled = (path: string) =>
    /\/effort\.js'/.test(readFileSync(join(projectRoot, path), 'utf8'))
  const fast = files.filter((path) => !/\.(?:slow|rare)\.test\.ts$|^test\/compat\//.test(path))
  expect(fast.filter((path) => path.endsWith('.random.test.ts'))).toEqual(fast.filter(isScaled))
})
