import { readdirSync } from 'node:fs'
import { listFiles, projectRoot } from '../tidy/source-tree.js'

const isPage = (name: string) => name.endsWith('.md')
export const manual = listFiles('docs', isPage)
export const shipped = [...readdirSync(projectRoot).filter(isPage), ...manual]
export const pages = [...shipped, ...listFiles('src', isPage), ...listFiles('test', isPage)]
