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
  '5ce3919': [
    {
      file: 'cli/command-line.test.ts',
      test: 'rejects serve',
      reason: '`serve` was an unknown command, and has been added.',
    },
    {
      file: 'cli/dry-run.slow.test.ts',
      test: 'every other command only reads',
      reason: 'It lists all commands, and some have been added.',
    },
    {
      file: 'cli/setup-commands.test.ts',
      test: 'a rotation rejects steps out of order',
      reason: '`cert client` was rejected during a rotation, and now succeeds.',
    },
  ],
}

/** Private source files that are gone, but with which a release's tests make their fixtures. */
export const fixtureSources: Readonly<Record<string, readonly string[]>> = {}
