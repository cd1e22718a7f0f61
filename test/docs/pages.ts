import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { listFiles, projectRoot } from '../tidy/source-tree.js'

const isPage = (name: string) => name.endsWith('.md')
export const manual = listFiles('docs', isPage)
export const shipped = [
  ...readdirSync(projectRoot).filter(isPage),
  ...manual,
  'examples/shop/README.md',
]
export const pages = [...shipped, ...listFiles('src', isPage), ...listFiles('test', isPage)]

export const read = (path: string): string => readFileSync(join(projectRoot, path), 'utf8')
