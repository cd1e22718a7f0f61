import { openTarget } from '../../src/archive/target/index.js'
import {
  type ArchiveRestoreOptions,
  restoreFromArchive,
} from '../../src/extras/backup/restore/restore-archive.js'
import { readConfiguration } from '../../src/member/configuration/index.js'
import { system } from '../../src/system/index.js'

/** Restores an archive for a single member, as `recover` does, but without looking for its old members. */
export async function restoreArchive(
  url: string,
  dataDirectory: string,
  { keyFile, ...options }: Partial<ArchiveRestoreOptions> & { keyFile?: string } = {},
) {
  const flags = new Map([['data-dir', dataDirectory]])
  const { configuration } = readConfiguration({ flags, environment: {}, readFile: () => '' })
  const target = await openTarget(url, { keyFile })
  try {
    return await restoreFromArchive({
      environment: system,
      configuration,
      target,
      point: { kind: 'latest' },
      timeline: undefined,
      signal: undefined,
      onProgress: () => {},
      ...options,
    })
  } finally {
    target.close()
  }
}
