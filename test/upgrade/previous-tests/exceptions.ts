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
  '2896b61': [
    {
      file: 'cli/commands/admin/admin-commands.slow.test.ts',
      test: 'an ambiguous or unknown member is not removed',
      reason:
        'It lists the requests. An unknown name now also reads the status, for the members that a recovery awaits.',
    },
    {
      file: 'cli/commands/archive/backup-key.slow.test.ts',
      test: '--verify shows when scheduled backups no longer need the old key',
      reason:
        'It changes the key by writing through a private target. Only a member that takes a snapshot now adds a key.',
    },
    ...['readiness with "rolling"', 'a rolling change from 1 to 2'].map((test) => ({
      file: 'cli/commands/run/supervisor.test.ts',
      test,
      reason:
        "It fakes the private Supervisor's rollout option, which the fleet's record replaced.",
    })),
    {
      file: 'cli/commands/run/rollout.slow.test.ts',
      test: 'three of four programs answer throughout good and bad deploys',
      reason:
        "It counts the keys under the report prefix at the end, where the fleet's record now stays.",
    },
    ...[
      'one goes first and then a quarter, at a constant cost each',
      'a rejection outlives its instance, and holds up no other change or service',
      'a failure on a later instance stops the rest',
      'once the leases of a turn expire, the next instance tries the newest change',
      'a rejection during an outage reaches the others afterward',
    ].map((test) => ({
      file: 'cli/commands/run/rollout.slow.test.ts',
      test,
      hangs: true,
      reason:
        'It calls the private Rollout class with its old arguments. upgrade/rollout.rare.test.ts runs both releases in one fleet.',
    })),
    ...[false, true].map((isEncrypted) => ({
      file: 'cli/commands/setup/setup-records.slow.test.ts',
      test: `a total loss keeps the saved records, and names the rest (encrypted: ${isEncrypted})`,
      reason: 'It expects the loss of the records that were appended after the last snapshot.',
    })),
  ],
}

/** Private source files that are gone, but with which a release's tests make their fixtures. */
export const fixtureSources: Readonly<Record<string, readonly string[]>> = {}
