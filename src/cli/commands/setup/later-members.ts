// Keeps a member from `cert member` out of the bootstrap of a cluster that may not have started yet.

import { readdir } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { memberFileSystem } from '../../../base/disk/inherit-owner.js'
import { messageOf } from '../../../base/errors/errors.js'
import { readConfigFile, readConfigText } from '../../../member/configuration/index.js'
import { isEntry } from '../../../member/data-directory/entries.js'
import { laterMemberId, Markers } from '../../../member/data-directory/markers.js'
import { dataFolderName } from './folder-contents.js'

/**
 * Marks `name` in the initial members that have not run, and then in its own folder. A setting would
 * outlive a lost volume, and let an initial member bootstrap again without the others.
 * @param updated the configuration files whose lists have gained the member
 * @returns warnings
 */
export async function markAddedLater(
  directory: string,
  name: string,
  updated: readonly string[],
): Promise<string[]> {
  const unstarted: string[] = []
  for (const path of updated) if (await willBootstrap(path)) unstarted.push(dirname(path))
  if (unstarted.length === 0) return []
  const warnings: string[] = []
  for (const folder of [...unstarted, join(directory, name)]) {
    const markers = new Markers(memberFileSystem, join(folder, dataFolderName))
    await markers.write('added-later', laterMemberId(name)).catch((error: unknown) => {
      warnings.push(`${folder} counts ${name} as an initial member: ${messageOf(error)}`)
    })
  }
  return warnings
}

async function willBootstrap(configPath: string): Promise<boolean> {
  const { values } = readConfigFile({ origin: '--config-file', text: configPath }, readConfigText)
  const dataDirectory = resolve(dirname(configPath), dataFolderName)
  if (values.get('initial-cluster-state')?.text === 'existing') return false
  // Any other path may mean something else on the member's machine.
  if (values.get('data-dir')?.text !== dataDirectory) return false
  return readdir(dataDirectory).then(
    (names) => names.every(isEntry('neutral')),
    (error: NodeJS.ErrnoException) => error.code === 'ENOENT',
  )
}
