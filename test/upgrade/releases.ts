import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isOlder } from '../../src/base/version.js'

export interface Release {
  /** The first seven digits of the commit hash. It names the release's fixtures. */
  readonly commit: string
  readonly version: string
}

const path = join(import.meta.dirname, 'releases.json')

/** The recorded releases, oldest first. */
export const releases: readonly Release[] = JSON.parse(readFileSync(path, 'utf8'))

/** Fixtures of formats that were recorded before their release, by `record-format.ts`. */
export const formatFixtures: readonly string[] = ['revision-info']

/** Keeps the list in order, because `.ci/run` upgrades only from its last entry. */
export function appendRelease(release: Release): void {
  const later = releases.filter(({ version }) => isOlder(release.version, version))
  const all = [...releases.filter((each) => !later.includes(each)), release, ...later]
  writeFileSync(path, `${JSON.stringify(all, undefined, 2)}\n`)
}
