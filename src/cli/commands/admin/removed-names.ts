import { quote } from '../../../base/encoding/quoting.js'
import type { RemoteStore } from '../../../client/index.js'
import { AdminService } from '../../../wire/generated/services.js'
import { ignoring } from './ignoring.js'

/** A certificate outlives its user. etcd does not remember removed names. */
export async function rejectRemovedName(store: RemoteStore, name: string): Promise<void> {
  const request = store.call(AdminService.checkUserName, { name }, { repeatable: true })
  const check = await request.catch(ignoring('unimplemented'))
  if (!check?.certificatesLogIn || !check.wasRemoved) return
  throw new Error(
    `a user named ${quote(name)} was removed earlier, and its certificates would log in as the new user, even if you issue a new key; choose a new name, or add --reuse-name if none of them can be in the wrong hands`,
  )
}
