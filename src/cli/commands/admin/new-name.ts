import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import type { RemoteStore } from '../../../client/index.js'
import { advise } from '../../../domain/remedies/advise.js'
import { spaceProblem } from '../../../domain/rules/outer-space.js'
import { AdminService } from '../../../wire/generated/services.js'
import { ignoring } from './ignoring.js'

/** Rejects a name that a new user probably should not get, unless a flag allows it. */
export async function checkNewName(
  store: RemoteStore,
  name: string,
  flags: { readonly force: boolean; readonly 'reuse-name': boolean },
): Promise<void> {
  const space = flags.force ? undefined : spaceProblem('name', name)
  if (space) throw configurationError(`user add: ${space}; ${advise('keep-whitespace')}`)
  if (!flags['reuse-name']) await rejectRemovedName(store, name)
}

/** A certificate outlives its user. etcd does not remember removed names. */
async function rejectRemovedName(store: RemoteStore, name: string): Promise<void> {
  const request = store.call(AdminService.checkUserName, { name }, { repeatable: true })
  const check = await request.catch(ignoring('unimplemented'))
  if (!check?.certificatesLogIn || !check.wasRemoved) return
  throw new Error(
    `a user named ${quote(name)} was removed earlier, and its certificates would log in as the new user, even if you issue a new key; choose a new name, or add --reuse-name if none of them can be in the wrong hands`,
  )
}
