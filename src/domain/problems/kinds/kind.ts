/** `critical` means that requests fail or data is at risk now, and `warning` that they may later. */
export type ProblemSeverity = 'warning' | 'critical'

export interface ProblemKind {
  readonly severity: ProblemSeverity
  /** In the metric, every member reports a `cluster` problem, and a `member` problem only if it is its own. */
  readonly scope: 'cluster' | 'member'
  /** Whether a restart, an election or a rolling upgrade normally causes it for a while. */
  readonly isTransient?: true
  /** Set if the detail names topics, users or prefixes, which only those who may list them get to see. */
  readonly names?: 'topics' | 'users' | 'prefixes'
  readonly title: string
  /** Plain text, with commands and flags in backticks. */
  readonly remedy: string
}
