/** Settings of earlier releases that are accepted with a warning and have no effect: the option for each flag. */
export const deprecatedSettings = {
  'range-cache-bytes': 'rangeCacheBytes',
  'range-cache-file-bytes': 'rangeCacheFileBytes',
  'key-facts-bytes': 'keyFactsBytes',
} as const

export function isDeprecatedFlag(name: string): boolean {
  return Object.hasOwn(deprecatedSettings, name)
}

/** `given` and `replacement` are spelled as the user would write them. */
export function deprecationWarning(given: string, replacement: string): string {
  return `${given} is deprecated and has no effect; use ${replacement} to size the cache`
}
