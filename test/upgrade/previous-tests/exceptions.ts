export interface Exception {
  /** Relative to the release's `test/` folder. */
  readonly file: string
  /** Part of the test's name. Absent if the file cannot be loaded. */
  readonly test?: string
  /** Why the failure breaks no program. */
  readonly reason: string
}

const parsedFlags = "Uses the parser's private result, whose flags are no longer a Map"
const newCommand = 'Expects "unknown command" for a command that has been added'

/** The tests of each release that must fail against the current build. */
export const exceptions: Readonly<Record<string, readonly Exception[]>> = {
  e39657e: [
    {
      file: 'client/remote-watch.test.ts',
      test: 'a suspended watch resumes when',
      reason: 'Expects a private class to suspend a watch at 5 MiB; the limit is 16 MiB again',
    },
    {
      file: 'client/client.slow.test.ts',
      test: 'stores JSON and bytes',
      reason: 'Error text may change; the list of valid options now includes ifHeld',
    },
    {
      file: 'client/config.slow.test.ts',
      test: 'newer release',
      reason: 'Takes cache format 2 for that of a future release',
    },
    { file: 'cli/run.test.ts', reason: 'Imports a private helper that split repeated flags' },
    { file: 'cli/command-line.test.ts', test: 'parses ', reason: parsedFlags },
    { file: 'cli/command-line.test.ts', test: 'rejects member list', reason: newCommand },
    { file: 'cli/command-line.test.ts', test: 'rejects help user add', reason: newCommand },
    {
      file: 'cli/command-line.test.ts',
      test: 'help lists every command',
      reason: 'Help text may change; it now groups the commands',
    },
    {
      file: 'cli/connection.slow.test.ts',
      test: '--endpoints ADDRESS --endpoints CLOSED',
      reason:
        'The result is the same; standard error now warns that it may be from another cluster',
    },
    { file: 'cli/connection.slow.test.ts', test: '--discovery-srv takes', reason: parsedFlags },
    {
      file: 'cli/history-commands.slow.test.ts',
      test: '--key can still name',
      reason: parsedFlags,
    },
    {
      file: 'cli/history-commands.slow.test.ts',
      test: '--key selects one key',
      reason: 'A warning on standard error now suggests --exact; --key works as before',
    },
    {
      file: 'cli/key-commands.slow.test.ts',
      test: 'status prints a table',
      reason: 'Standard error now has the kind and the remedy of each problem too',
    },
    {
      file: 'cli/transfer-commands.slow.test.ts',
      test: 'warns before it uses several transactions',
      reason: 'An import of 130 changes is now one revision, so standard error has no warning',
    },
  ],
}

/** Private source files that are gone, but with which a release's tests make their fixtures. */
export const fixtureSources: Readonly<Record<string, readonly string[]>> = {
  e39657e: ['src/net/tls/issue-certificate.ts'],
}
