import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const root: string = fileURLToPath(new URL('../..', import.meta.url))
export const output: string = join(root, 'dist')

/** The source files of the package's export map, relative to `src`. */
export const libraryEntries: readonly string[] = ['index', 'client', 'jest', 'vitest']

/** The source file of the `metastore` command, relative to `src`. */
export const commandEntry = 'main'

/** The source files that worker threads run, relative to `src`. */
export const workerEntries: readonly string[] = ['io-thread', 'schema-worker']
