import { isOlder, oldestPeerVersion } from '../../../src/base/version.js'
import { coreOnly, scope } from '../../support/scope.js'
import { type Release, releases } from '../releases.js'

/** The releases to upgrade from. Each costs an install and a build, so the core scope has only the latest, and the extended scope the others. */
export const testedReleases: readonly Release[] = releases.slice(
  coreOnly ? -1 : 0,
  scope === 'extended' ? -1 : undefined,
)

export const latestRelease = releases.at(-1) as Release

export function canShareCluster({ version }: Release): boolean {
  return !isOlder(version, oldestPeerVersion)
}

export const oldestPeerRelease = releases.find(canShareCluster) as Release
export const latestTooOld = releases.findLast((each) => !canShareCluster(each)) as Release

/** The backup that 0.10.0's `init` set up by default. */
export const releasedBackup = { isEncrypted: false, settings: 'backup-continuous: true\n' }
