// An object with a `/` in a name stays one key. The top level has no key of its own to stay in.

import { type FileEntry, ImportError } from './file-entry.js'
import { propertyName } from './keys/index.js'
import { quoteKey } from './utf8.js'

/**
 * Rejects a top-level name that readers of the prefix would split. It only adds to `warnings` if the
 * user chose `--typed`, or if a .properties export keeps the name.
 */
export function* withWholeNames(
  entries: Iterable<FileEntry>,
  { isTyped, isProperties }: { readonly isTyped: boolean; readonly isProperties: boolean },
  warnings: string[],
): Generator<FileEntry> {
  for (const entry of entries) {
    const { splitName: name, line } = entry
    if (name !== undefined) {
      const problem = `readers of nested settings split the name ${quoteKey(name)} at "/"`
      if (!isTyped && !(isProperties && propertyName(name) === name)) {
        const keep = isProperties ? 'put it in brackets' : 'move it into an object'
        throw new ImportError(
          `${problem}; to keep the name, ${keep}, or if the file lists key paths, import it with --typed=false`,
          line,
        )
      }
      warnings[0] ??= `line ${line}: ${problem}`
    }
    yield entry
  }
}
