export interface Exception {
  /** Relative to the release's `test/` folder. */
  readonly file: string
  /** Part of the test's name. Absent if the file cannot be loaded. */
  readonly test?: string
  /** For an outdated assertion that holds by chance in some runs: the test may pass, or fail with this text only. */
  readonly mayFailWith?: string
  /** The test would fail only at its timeout, so it is not run. */
  readonly hangs?: boolean
  /** Why the failure breaks no program. */
  readonly reason: string
}

/** The tests of each release that must fail against the current build. */
export const exceptions: Readonly<Record<string, readonly Exception[]>> = {
  '9af2316': [
    {
      file: 'client/topics/stored-offsets.test.ts',
      test: 'a consumer keeps its name when a restore',
      reason:
        'It calls a private class, and expects a wrong result: that a restored offset is overwritten.',
    },
    {
      file: 'cli/commands/shared/connection-setup.slow.test.ts',
      test: 'status says how to start a server',
      reason: 'It expects advice in an error text, which is harmful while a cluster is down.',
    },
    ...[
      'the wait follows the settings and the instances',
      'only the rejection of the stored settings fails the wait',
      'no instances is no success',
    ].map((test) => ({
      file: 'cli/commands/instances/instances-command.slow.test.ts',
      test,
      reason: 'It compares all of standard error, where the wait now also shows its progress.',
    })),
    {
      file: 'cli/commands/backup/recover-access.slow.test.ts',
      test: 'recover names what a snapshot does to access',
      reason: 'It compares a whole JSON object, which has gained a field and a note.',
    },
    {
      file: 'cli/commands/run/rollout.slow.test.ts',
      test: 'three of four programs answer',
      hangs: true,
      reason: 'It counts the private keys of a rollout, which now keeps two more for a minute.',
    },
  ],
  '4d2bd06': [
    {
      file: 'client/coordination/lost-writes.slow.test.ts',
      test: 'ifHeld takes one operation of a transaction',
      reason:
        'A deliberate break, with an upgrade step: such a transaction fitted only without half of its fence.',
    },
  ],
}

/** Private source files that are gone, but with which a release's tests make their fixtures. */
export const fixtureSources: Readonly<Record<string, readonly string[]>> = {}
