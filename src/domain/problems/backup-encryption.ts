// Combines what the members say about the backup's encryption, for `status` and the web UI.

interface Report {
  /** Undefined if the member is unreachable or takes no backups. */
  readonly backups?: { readonly encrypted?: boolean | undefined } | undefined
}

/**
 * Any member can become the writer, so one without a key makes the answer no, and a yes needs all of them.
 * Returns undefined without backups, or if the answer depends on a member that does not say.
 */
export function isBackupEncrypted(reports: readonly (Report | undefined)[]): boolean | undefined {
  const answers = reports.flatMap((each) => each?.backups ?? []).map(({ encrypted }) => encrypted)
  if (answers.includes(false)) return false
  return answers.length > 0 && !answers.includes(undefined) ? true : undefined
}
