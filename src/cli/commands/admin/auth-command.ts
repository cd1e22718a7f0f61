import { hasCode } from '../../../base/errors/errors.js'
import type { RemoteStore } from '../../../client/index.js'
import { requireReadyForAuth } from '../../../domain/problems/exposed-peers.js'
import { AdminService, AuthService } from '../../../wire/generated/services.js'
import { printPreview } from '../../output/dry-run.js'
import { printProblem } from '../../output/printing.js'
import { printResult } from '../../output/result.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { withAuditedStore } from './audited-store.js'
import { ignoring } from './ignoring.js'
import { readNewPassword } from './new-password.js'

/** The name of the administrative user and of its role. */
export const root = 'root'

/**
 * Runs `metastore auth enable`. No login can be tested while authentication is disabled, so the
 * only root that is known to be usable is one that has just been created with a password.
 */
export function enableAuth(
  command: Subcommand<'auth enable'>,
  process: CommandProcess,
): Promise<void> {
  return withAuditedStore(command, process, async (store) => {
    const changed = !(await isAuthEnabled(store))
    if (changed) await requireProtectedPeers(store)
    if (command.flags['dry-run']) {
      const action = changed
        ? "set root's password and enable authentication"
        : 'leave authentication enabled'
      return printPreview({ action, fields: { changed } }, command, process)
    }
    if (!changed) {
      const line = "Authentication is already enabled; root's password is unchanged"
      return printResult([line], { changed }, command, process)
    }
    const password = await readNewPassword(root, command, process)
    const { users } = await store.call(AuthService.userList, {}, { repeatable: true })
    // Changing the password would have no effect on a root that was created without one.
    if (users.includes(root)) await store.call(AuthService.userDelete, { name: root })
    await store.call(AuthService.userAdd, { name: root, password })
    await grantRootRole(store, root)
    await store.call(AuthService.authEnable, {})
    if (users.includes(root)) printProblem(process.stderr, "replaced root's previous password")
    if (users.every((name) => name === root)) {
      const warning = 'warning: only root has access now; add others with `metastore user add NAME`'
      printProblem(process.stderr, warning)
    }
    const line = 'Authentication is enabled; log in with --user root'
    await printResult([line], { changed }, command, process)
  })
}

/** The server checks this too, but only after root has been replaced. */
async function requireProtectedPeers(store: RemoteStore): Promise<void> {
  const status = await store
    .call(AdminService.getClusterStatus, {}, { repeatable: true })
    .catch(ignoring('unimplemented'))
  for (const member of status?.members ?? []) requireReadyForAuth(member)
}

export async function grantRootRole(store: RemoteStore, user: string): Promise<void> {
  await store.call(AuthService.roleAdd, { name: root }).catch(ignoring('role-exists'))
  await store.call(AuthService.userGrantRole, { user, role: root })
}

export async function warnIfOpen(store: RemoteStore, process: CommandProcess): Promise<void> {
  if (await isAuthEnabled(store)) return
  const warning = 'warning: every client has full access until you run `metastore auth enable`'
  printProblem(process.stderr, warning)
}

export async function isAuthEnabled(store: RemoteStore): Promise<boolean> {
  try {
    const options = { repeatable: true }
    const status = await store
      .call(AuthService.authStatus, {}, options)
      .catch(ignoring('unimplemented'))
    if (status !== undefined) return status.enabled
    // etcd 3.4 has no AuthStatus, but says why it rejects a login.
    await store.call(AuthService.authenticate, {}, options).catch(ignoring('login-failed'))
    return true
  } catch (error) {
    if (hasCode(error, 'auth-not-enabled')) return false
    if (hasCode(error, 'user-name-empty', 'permission-denied')) return true
    throw error
  }
}
