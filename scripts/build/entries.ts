import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const root: string = fileURLToPath(new URL('../..', import.meta.url))
export const output: string = join(root, 'dist')

/** The files in `src` behind the package's export map. */
export const libraryEntries: readonly string[] = ['index', 'client', 'jest', 'vitest']

/** The file in `src` behind the `metastore` command. */
export const commandEntry = 'main'
