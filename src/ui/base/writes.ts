/** The last path segment of each write that the UI sends, except a transaction. */
const writeMethods = /\/(?:add|changepw|delete|disable|enable|grant|import|revoke|rollback)$/

/** Whether a request can change anything. `path` is relative to `/v3/`. */
export function isWrite(path: string, request: object): boolean {
  if (path !== 'kv/txn') return writeMethods.test(path)
  const { success = [], failure = [] } = request as Record<string, readonly object[] | undefined>
  return [...success, ...failure].some((operation) => !('request_range' in operation))
}
