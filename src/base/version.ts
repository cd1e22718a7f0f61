/** Whether `version`, such as 3.7.1, is older than `than`. */
export function isOlder(version: string, than: string): boolean {
  const left = numbersOf(version)
  const right = numbersOf(than)
  for (const [at, number] of left.entries()) {
    const other = right[at] ?? 0
    if (number !== other) return number < other
  }
  return false
}

/** Zeroes the patch number: 3.7.1 becomes 3.7.0. */
export function minorVersionOf(version: string): string {
  const [major, minor] = numbersOf(version)
  return `${major}.${minor}.0`
}

/** Ignores any suffix, so 3.8.0-rc.1 equals 3.8.0. An invalid version parses as 0.0.0. */
function numbersOf(version: string): readonly [number, number, number] {
  const [, major, minor, patch] = /^(\d+)\.(\d+)\.(\d+)/.exec(version) ?? []
  return [Number(major ?? 0), Number(minor ?? 0), Number(patch ?? 0)]
}

/** The supported etcd API version, reported by Maintenance.Status and `--version`. */
export const etcdApiVersion = '3.7.1'

/** The matching etcd storage version, reported by Maintenance.Status. */
export const etcdStorageVersion = '3.7.0'

/** The oldest release that can run in one cluster with this one. */
export const oldestPeerVersion = '0.11.0'

/** This package's version. A test keeps it equal to the one in package.json. */
export const metastoreVersion: string = '0.12.0'
