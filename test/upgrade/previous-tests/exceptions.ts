export interface Exception {
  /** Relative to the release's `test/` folder. */
  readonly file: string
  /** Part of the test's name. Absent if the file cannot be loaded. */
  readonly test?: string
  /** For an outdated assertion that holds by chance in some runs: the test may pass, or fail with this text only. */
  readonly mayFailWith?: string
  /** Why the failure breaks no program. */
  readonly reason: string
}

/** The tests of each release that must fail against the current build. */
export const exceptions: Readonly<Record<string, readonly Exception[]>> = {
  '2896b61': [
    {
      file: 'cli/commands/admin/admin-commands.slow.test.ts',
      test: 'an ambiguous or unknown member is not removed',
      reason:
        'It lists the requests. An unknown name now also reads the status, for the members that a recovery awaits.',
    },
  ],
}

/** Private source files that are gone, but with which a release's tests make their fixtures. */
export const fixtureSources: Readonly<Record<string, readonly string[]>> = {}
