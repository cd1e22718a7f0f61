// Instances take turns through keys among their reports, so that they need no further permission.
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

/** With such a key, an instance says that its probes fail with the last good values. */
export function isDownKey(key: string): boolean {
  return /\.rollout\/[\da-f]{16}\/down\//.test(key)
}

/** The key of a fleet's record, in its {@link rolloutFolder}. */
export const recordName = 'record'
