// Reads the `env` script of a folder from `init` or `cert client`, without running a shell.

import { join, resolve } from 'node:path'
import { readTextFile } from '../../base/disk/text-file.js'
import { configurationError, messageOf } from '../../base/errors/errors.js'
import type { Environment } from './connection-settings.js'

const maxScriptBytes = 64 * 1024
const assignment = /^\s*(?:export\s+)?(ETCDCTL_\w+)=(.*)$/
/** One shell word and an optional comment. The only expansion is the folder at the start. */
const word =
  /^(?:'(?<literal>[^']*)'|"(?<folder>\$metastore_dir(?=\/))?(?<quoted>[^"$`\\]*)"|(?<bare>[\w@%+=:,./[\]-]*))(?:\s+#.*)?$/

/**
 * Returns the variables that sourcing the folder's `env` would set.
 * @throws MetastoreError `configuration-invalid`
 */
export function readClientFolder(folder: string): Environment {
  // Symbolic links stay unresolved, because Kubernetes renews a mounted secret by replacing one.
  const directory = resolve(folder)
  const path = join(directory, 'env')
  const variables: Record<string, string> = {}
  for (const line of readScript(path).split('\n')) {
    const [, name, text = ''] = assignment.exec(line.trimEnd()) ?? []
    if (name === undefined) continue
    const parts = word.exec(text)?.groups
    if (parts === undefined) {
      throw configurationError(
        `${path}: ${name} needs a shell to be read; put its value in single quotes, or source the file and call connectFrom(process.env)`,
      )
    }
    variables[name] =
      (parts.folder ? directory : '') + (parts.literal ?? parts.quoted ?? parts.bare)
  }
  return variables
}

function readScript(path: string): string {
  try {
    return readTextFile(path, maxScriptBytes)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    const problem =
      code === 'ENOENT' || code === 'ENOTDIR'
        ? 'does not exist; pass the folder that "metastore cert client USER" wrote'
        : `is unusable: ${messageOf(error)}`
    throw configurationError(`${path} ${problem}`, error)
  }
}
