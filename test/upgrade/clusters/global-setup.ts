import { builtRelease } from '../released-builds.js'
import releases from '../releases.json' with { type: 'json' }

/** Builds the releases first, so that no build competes with a running cluster for CPU time. */
export async function setup(): Promise<void> {
  await Promise.all(releases.map(({ commit }) => builtRelease(commit)))
}
