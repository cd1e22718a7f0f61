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
  b60abb0: [
    {
      file: 'cli/output/dry-run.slow.test.ts',
      test: 'every other command only reads',
      reason: 'It lists all commands, and `recover` and `topic consumers` are new.',
    },
    {
      file: 'cli/commands/history/history-commands.slow.test.ts',
      test: 'the undo command quotes its words for a shell (3)',
      reason: 'It expects a wrong result: quoting that makes dash run part of a key.',
    },
    {
      file: 'cli/commands/instances/instances-command.slow.test.ts',
      test: 'a key that a shell would cut short',
      reason: 'It expects a wrong result: an undo to a value that the instance never ran with.',
    },
    {
      file: 'cli/commands/instances/instances-command.slow.test.ts',
      test: 'the key alone is written',
      reason:
        'It expects a wrong result: a command for one key, which can put half of a rejected change into use.',
    },
    {
      file: 'cli/commands/instances/instances-command.slow.test.ts',
      test: 'a cause that changed none of the settings',
      reason:
        'It expects a wrong result: a command for one key, which can put half of a rejected change into use.',
    },
    {
      file: 'cli/commands/instances/instances-command.slow.test.ts',
      test: 'the wait follows the settings and the instances',
      reason: 'It matches the whole text of a warning, which now also names `--expect`.',
    },
    {
      file: 'client/operations/mirror.test.ts',
      test: 'after a proxy has moved to another cluster',
      reason: 'It expects a wrong result: an unrelated source overwrites the only copy.',
    },
    {
      file: 'cli/commands/transfer/transfer-commands.slow.test.ts',
      test: 'applies nothing after a concurrent write',
      reason: 'It imports the private `readAtomicLimits` through a re-export that is gone.',
    },
    {
      file: 'cli/commands/transfer/transfer-commands.slow.test.ts',
      test: '(bulk: true)',
      reason: 'It imports the private `readAtomicLimits` through a re-export that is gone.',
    },
  ],
}

/** Private source files that are gone, but with which a release's tests make their fixtures. */
export const fixtureSources: Readonly<Record<string, readonly string[]>> = {}
