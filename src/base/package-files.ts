import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/**
 * Returns the path of a file or folder that ships with the package. The package root is searched for, because this module
 * sits at different depths in `src` and in the compiled output.
 */
export function packagePath(...parts: readonly string[]): string {
  let folder = dirname(fileURLToPath(import.meta.url))
  while (!existsSync(join(folder, 'proto', 'metastore')) && dirname(folder) !== folder) {
    folder = dirname(folder)
  }
  return join(folder, ...parts)
}
