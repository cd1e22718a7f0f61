/**
 * Maps each deprecated flag to its embedded option. Both are accepted with a warning and have no
 * effect.
 */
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
