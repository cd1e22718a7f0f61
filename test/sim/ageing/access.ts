import { anonymous, type Caller } from '../../../src/base/caller.js'
import { hasCode } from '../../../src/base/errors/errors.js'
import { type ChangeAuth, PermissionType, UserAddOptions } from '../../../src/wire/index.js'
import { bytes } from '../../support/requests.js'
import { Violation } from '../check/violation.js'
import type { Site } from './site.js'

/** The only keys that {@link asUser} may read and write. */
const writtenRange = { key: bytes('w'), rangeEnd: bytes('x') }
export const asUser: { caller: Caller } = { caller: { ...anonymous, user: 'app' } }

const options = UserAddOptions.create({ noPassword: true })
const changes: Partial<ChangeAuth>[] = [
  ...['root', 'app'].flatMap((name) => [
    { userAdd: { name, password: '', hashedPassword: '', options } },
    { roleAdd: { name } },
    { userGrantRole: { user: name, role: name } },
  ]),
  {
    roleGrantPermission: {
      name: 'app',
      perm: { permType: PermissionType.READWRITE, ...writtenRange },
    },
  },
  { enable: {} },
]

export function enableAuth(site: Site): Promise<void> {
  return site.retry('authentication is enabled', async () => {
    for (const change of changes) await site.servicesOf().store.auth.change(change)
  })
}

/** @throws Violation if any member allows more than the user's role does */
export async function verifyAccess(site: Site): Promise<void> {
  const isRejected = (request: Promise<unknown>) =>
    request.then(
      () => false,
      (error) => hasCode(error, 'permission-denied', 'user-name-empty') || Promise.reject(error),
    )
  const verdicts = await site.retry('permissions are checked', () =>
    Promise.all(
      site.names.map(async (name) => {
        const { store } = site.servicesOf(name)
        await store.range(writtenRange, asUser)
        return (
          (await isRejected(store.put({ key: bytes('secret') }, asUser))) &&
          (await isRejected(store.range(writtenRange, { caller: anonymous })))
        )
      }),
    ),
  )
  if (verdicts.includes(false)) throw new Violation('a member does not enforce permissions')
}
