// What `--audit-log-scope admin` keeps. Ordinary users and strangers can make requests fail as often
// as they like, so a line for each failure would rotate the changes out of a bounded log.

const adminActions =
  /^((Auth|Users|Rules|Cluster|Maintenance)\.|KV\.Compact$|Admin\.RevokeUserLeases$)/

/** Whether a successful request needs the root role, or ownership of a prefix. */
export function isAdminAction(action: string): boolean {
  return adminActions.test(action)
}

/** Whether a request to such a method, unless it is rejected, acts on more than its author's own. */
export function isAdminChange(action: string, request: unknown, author?: string): boolean {
  const { dryRun, user } = (request ?? {}) as { dryRun?: boolean; user?: string }
  return !dryRun && !(action === 'Admin.RevokeUserLeases' && user === author)
}
