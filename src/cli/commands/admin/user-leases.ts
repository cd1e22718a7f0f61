import { quote } from '../../../base/encoding/quoting.js'
import { MetastoreError, messageOf } from '../../../base/errors/errors.js'
import type { RemoteStore } from '../../../client/index.js'
import { AdminService } from '../../../wire/generated/services.js'
import { counted } from '../../output/printing.js'
import { ignoring } from './ignoring.js'

const repeatable = { repeatable: true }

/** Returns 0 for a server whose leases have no user, such as etcd. */
export async function countLeases(store: RemoteStore, user: string): Promise<number> {
  // An empty name would select all users.
  if (user === '') return 0
  const request = store.call(AdminService.getLeaseUsage, { user }, repeatable)
  return (await request.catch(ignoring('unimplemented')))?.users[0]?.leases ?? 0
}

/** Revokes the leases that a user has now, and returns how many. It ends even if the user keeps taking more. */
export async function revokeLeases(store: RemoteStore, user: string): Promise<number> {
  let revoked = 0
  try {
    const count = await countLeases(store, user)
    for (let remaining = count; remaining > 0 && revoked < count;) {
      const response = await store.call(AdminService.revokeUserLeases, { user }, repeatable)
      revoked += response.revoked
      remaining = response.remaining
    }
    return revoked
  } catch (cause) {
    if (!(cause instanceof MetastoreError)) throw cause
    const remedy =
      cause.code === 'permission-denied'
        ? 'this needs the root role, or owning a prefix of that name'
        : 'run this command again for the rest'
    const message = `stopped after revoking ${counted(revoked, 'lease')} of user ${quote(user)}: ${messageOf(cause)}; ${remedy}`
    throw new MetastoreError(cause.code, message, { cause })
  }
}
