const mebibyte = 1024 * 1024

/** These decide the outcome of a log entry, so changing them needs a new required version. */
export const ruleLimits = {
  /** Prefixes that have a rule. */
  prefixes: 1000,
  prefixBytes: 1024,
  /** The names and contents of one schema's files. */
  schemaBytes: 256 * 1024,
  schemaFiles: 100,
  allSchemasBytes: 4 * mebibyte,
  /** The settings under a prefix that has a schema. */
  settings: 20_000,
  /** Their keys and values. */
  settingsBytes: 8 * mebibyte,
  /** The margin of a byte quota is this percentage of it, but at least `minMarginBytes`. */
  marginPercent: 10,
  minMarginBytes: 256 * 1024,
} as const

/** What each version costs in a quota besides its key and value, as etcd estimates it. */
export const versionOverheadBytes = 256

/** The CPU time that compiling a schema and checking one prefix may take. */
export const schemaCheckMs = 2000

/** The most memory that a member sets aside for schema checks. */
export const maxSchemaBytes: number = 768 * mebibyte

/** `status` warns once a prefix uses this fraction of its quota. */
export const quotaWarningFraction = 0.9
