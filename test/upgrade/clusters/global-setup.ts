import { builtRelease } from '../released-builds.js'
import { latestRelease, testedReleases } from './tested-releases.js'

/** Builds the releases first, so that no build competes with a running cluster for CPU time. */
export async function setup(): Promise<void> {
  const needed = new Set([...testedReleases, latestRelease])
  await Promise.all([...needed].map(({ commit }) => builtRelease(commit)))
}
