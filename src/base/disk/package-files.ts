import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/**
 * Returns the path of a file or folder that ships with the package. Searches upward for the package
 * root, because this module's depth differs between `src` and the compiled output.
 */
export function packagePath(...parts: readonly string[]): string {
  let folder = dirname(fileURLToPath(import.meta.url))
  while (!existsSync(join(folder, 'proto', 'metastore')) && dirname(folder) !== folder) {
    folder = dirname(folder)
  }
  return join(folder, ...parts)
}
