// What earlier releases left in a directory if they stopped while they replaced its data.

/** Releases up to 0.3.0 wrote this entry in place of `setting-aside-N`. */
export const oldRetiringName = 'discarded'

/**
 * Releases up to 0.5.0 built everything in the loading folder, and then moved it up. An entry that
 * is still in there has not moved, so its namesake is not the install's.
 * @param loading the entries of the loading folder
 * @param installed the entries beside it that an install may create
 */
export function readOldInstall(
  loading: readonly string[],
  installed: readonly string[],
  recordName: string,
): { readonly isStaged: boolean; readonly loaded: string[] } {
  return {
    isStaged: loading.includes(recordName),
    loaded: installed.filter((name) => !loading.includes(name)),
  }
}
