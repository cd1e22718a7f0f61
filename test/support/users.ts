import type { Caller } from '../../src/base/caller.js'
import type { Store } from '../../src/store/index.js'
import { PermissionType } from '../../src/wire/index.js'
import type { Bound } from './bound-store.js'
import { bytes } from './requests.js'

/** Enables authentication with two users: root, and ann, who can read and write the prefix `a`. */
export async function turnOnAuth(store: Bound<Store>): Promise<void> {
  const { auth } = store
  const noPassword = { password: '', hashedPassword: '' }
  await auth.change({
    userAdd: { ...noPassword, name: 'root', password: 'secret', options: undefined },
  })
  await auth.change({ userGrantRole: { user: 'root', role: 'root' } })
  await auth.change({
    userAdd: { ...noPassword, name: 'ann', password: 'hers', options: undefined },
  })
  await auth.change({ roleAdd: { name: 'a' } })
  await grant(store, 'a', 'a', 'b')
  await auth.change({ userGrantRole: { user: 'ann', role: 'a' } })
  await auth.change({ enable: {} })
}

/** Grants a role read and write permission for a key, or for the range up to `rangeEnd`. */
export async function grant(
  { auth }: Bound<Store>,
  name: string,
  key: string,
  rangeEnd = '',
): Promise<void> {
  const perm = { permType: PermissionType.READWRITE, key: bytes(key), rangeEnd: bytes(rangeEnd) }
  await auth.change({ roleGrantPermission: { name, perm } })
}

export async function logIn(
  { auth }: Bound<Store>,
  name: string,
  password: string,
): Promise<Caller> {
  const { token } = await auth.authenticate({ name, password })
  return auth.identify(() => ({ token }))
}
