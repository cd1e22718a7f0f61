import type { Result } from './command-replay.js'

interface Difference {
  readonly releases: readonly string[]
  readonly line: RegExp
  /** What the release printed, and what replaces it. */
  readonly rewrite: readonly [from: string | RegExp, to: string]
}

const reworded = (line: RegExp, from: string | RegExp, to: string): Difference => ({
  releases: ['da2ccf3', '75e4867'],
  line,
  rewrite: [from, to],
})

/**
 * Every known difference between a release's output and today's; OLD-UPGRADES.md lists them for
 * users. Output is frozen, so add one only for a wrong result that was corrected.
 */
const differences: readonly Difference[] = [
  // The default was partition 0, and is now all partitions.
  reworded(/^topic read orders$/, 'one\ntwo\n', 'one\ntwo\nthree\n'),
  reworded(/^topic /, /(\d+) replicas of each/g, 'replication factor $1'),
  reworded(/^topic /, /\b1 partitions/g, '1 partition'),
  reworded(/^topic reassign/, 'no partition is moving', 'no reassignments in progress'),
  reworded(/^topic delete/, /(\d+) of their Raft groups have stopped/g, 'stopped $1 Raft groups'),
  reworded(/^snapshot (save|restore)/, '1 changes and 1 leases', '1 change and 1 lease'),
  reworded(/^snapshot status/, 'checksum: right', 'checksum: valid'),
  // The file itself has changed: it declares no storage version, and it has revision info.
  {
    releases: ['da2ccf3', '75e4867', 'dc843e1'],
    line: /^snapshot status/,
    rewrite: [
      'bytes: 98304\nstorage version: 3.7.0',
      'bytes: 106496\nstorage version: none (saved by metastore)',
    ],
  },
  // The measured state has changed: the bootstrap record takes one log entry and one row.
  {
    releases: ['cf88cca', 'e39657e'],
    line: /^status$/,
    rewrite: [' 5       5 ', ' 6       6 '],
  },
  {
    releases: ['cf88cca', 'e39657e'],
    line: /^status --json$/,
    rewrite: [
      '"commitIndex":5,"appliedIndex":5,"revision":2,"sizeBytes":238',
      '"commitIndex":6,"appliedIndex":6,"revision":2,"sizeBytes":311',
    ],
  },
  // Added fields.
  {
    releases: ['cf88cca', 'e39657e'],
    line: /^status --json$/,
    rewrite: ['}]}\n', ',"metastoreVersion":"<version>"}],"findings":[]}\n'],
  },
  // A leased key was listed as if it had no lease.
  {
    releases: ['cf88cca', 'e39657e', '2a4e7de', '5ce3919'],
    line: /^ls --json$/,
    rewrite: [/(?<="key":"seed\/leased"[^}]*)\}/, ',"lease":"0000000000000007"}'],
  },
  // A wrong result.
  {
    releases: ['cf88cca'],
    line: /^snapshot status/,
    rewrite: ['storage version: before 3.6', 'storage version: none (saved by metastore)'],
  },
]

/** Applies the known differences to a release's result. */
export function expectedToday(commit: string, result: Result): Result {
  const stdout = differences
    .filter(({ releases, line }) => releases.includes(commit) && line.test(result.line))
    .reduce((text, { rewrite: [from, to] }) => text.replace(from, to), result.stdout)
  return { ...result, stdout }
}
