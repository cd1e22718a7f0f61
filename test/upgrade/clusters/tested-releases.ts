import { coreOnly } from '../../support/scope.js'
import { type Release, releases } from '../releases.js'

/** The releases to upgrade from. Each costs an install and a build, so the core scope has only the latest. */
export const testedReleases: readonly Release[] = coreOnly ? releases.slice(-1) : releases

export const latestRelease = releases.at(-1) as Release
