// The flags import these defaults, so this file must not load the rest of the store.

/** The defaults of the store options that flags set. */
export const storeDefaults = {
  quotaBytes: 0,
  quotaAlarmClears: true,
  tokenTtlMs: 300_000,
  bcryptCost: 10,
  memberLimits: { maxLearners: 1, strict: true, autoPromote: false },
} as const
