// Lets a member that serves a forwarded request authorize its client again, without the Raft log.
import { anonymous, type Caller } from '../../base/caller.js'
import { crc32 } from '../../base/encoding/crc32.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Admission } from '../../wire/index.js'
import type { AuthTable, RequiredPermission } from '../mvcc/index.js'
import { credentialOf } from './logins.js'

/** See `Auth.admissionOf`. */
export function admissionOf(table: AuthTable, caller: Caller): Admission | undefined {
  if (caller.bypassesAuth === true) return undefined
  // Until this member enables authentication, it identifies no users, but the receiver may already do so.
  const { user = caller.certificateName ?? '', authRevision = 0, byCertificate = false } = caller
  const token =
    caller.user === undefined || byCertificate
      ? undefined
      : { passwordChecksum: passwordChecksum(table, user) ?? 0, authRevision }
  return { user, authRevision: table.revision, authEnabled: table.isEnabled, token }
}

/** See `Auth.confirm`. */
export function confirmAdmission(
  table: AuthTable,
  admission: Admission,
  permission: RequiredPermission,
): void {
  if (!table.isEnabled || !isNewer(table, admission)) return
  const { user, token } = admission
  if (token !== undefined && token.passwordChecksum !== passwordChecksum(table, user)) {
    throw new MetastoreError('invalid-auth-token')
  }
  if (token === undefined && table.bindingOf(user) !== undefined) {
    throw new MetastoreError('user-name-empty')
  }
  table.require({ ...anonymous, user, authRevision: token?.authRevision || undefined }, permission)
}

/** As in etcd, enabling authentication is the one change that keeps the auth revision. */
function isNewer(table: AuthTable, { authRevision, authEnabled }: Admission): boolean {
  return table.revision === authRevision
    ? table.isEnabled && !authEnabled
    : table.revision > authRevision
}

function passwordChecksum(table: AuthTable, name: string): number | undefined {
  const user = table.user(name)
  return user && crc32(credentialOf(user))
}
