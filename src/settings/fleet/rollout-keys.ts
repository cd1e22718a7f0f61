// A fleet keeps its record among its reports, so that it needs no further permission.
// Also runs in the browser.

/** Holds the {@link rolloutFolder} of every fleet. */
export function rolloutsFolder(reportFolder: string): string {
  return `${reportFolder}.rollout/`
}

/** `digest` is hexadecimal, and identifies the watched prefixes. */
export function rolloutFolder(reportFolder: string, digest: string): string {
  return `${rolloutsFolder(reportFolder)}${digest.slice(0, 16)}/`
}

export function isRolloutKey(key: string): boolean {
  return /\.rollout\/[\da-f]{16}\//.test(key)
}

/** The key of a fleet's record, in its {@link rolloutFolder}. */
export const recordName = 'record'
