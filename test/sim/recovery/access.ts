// Rule 7: a recovery opens no door unannounced. Here, access only ever narrows, unless a recovery undoes that.

import type { RecoveryRequest } from '../../../src/extras/recovery/recover/recover.js'
import { UserAddOptions } from '../../../src/wire/index.js'
import type { DiskRecord, Group, Ledger } from './ledger.js'
import type { CommandResult, Site } from './site.js'

interface Evidence {
  readonly site: Site
  readonly ledger: Ledger
  readonly groups: readonly Group[]
  readonly report: (kind: string, detail: string) => void
}

interface Access {
  readonly isEnabled: boolean
  readonly users: readonly string[]
}

/** What a prepared seed may serve. */
interface Expectation {
  readonly newest: Access
  readonly isKept: boolean
  readonly announced: readonly string[]
}

const users = ['root', 'u1', 'u2', 'u3']
/** The access at the time of each acknowledged write. */
const accessAt = new WeakMap<object, Access>()
const expectations = new WeakMap<DiskRecord, Expectation>()

/** Users without a password need no hashing. */
export async function addUsers(site: Site): Promise<void> {
  const { auth } = site.store('a')
  const options = UserAddOptions.create({ noPassword: true })
  const added = users.map((name) =>
    auth.change({ userAdd: { name, password: '', hashedPassword: '', options } }),
  )
  await site.complete(Promise.all(added))
  await site.complete(auth.change({ userGrantRole: { user: 'root', role: 'root' } }))
}

/** Removes a user, and enables authentication. */
export async function restrict(site: Site, name: string | undefined): Promise<void> {
  const last = name && (await accessOf(site, name))?.users.at(-1)
  if (!last) return
  for (const change of [
    ...(last === 'root' ? [] : [{ userDelete: { name: last } }]),
    { enable: {} },
  ])
    await site.attempt(site.store(name)?.auth.change(change), 1000)
}

async function accessOf(site: Site, name: string): Promise<Access | undefined> {
  const auth = site.store(name)?.auth
  const listed = await site.attempt(auth?.users(), 500)
  return listed && { isEnabled: auth.status().enabled, users: listed.users }
}

/** Notes the newest access that the run could read: that of the last write on its disk or in the backup. */
export function expectAccess(
  { site, ledger }: Evidence,
  { name, request, plan, isDone }: CommandResult & { name: string; request: RecoveryRequest },
): void {
  if (!site.has('users') || (plan && !isDone)) return
  const disk = ledger.disks.get(name)
  expectations.delete(disk)
  if (plan?.action !== 'seed') return
  const readable = [
    ...(disk.isWaived ? [] : disk.keys),
    ...(site.backup.access === 'unreachable' ? [] : site.backup.held),
  ]
  const [, last] = [...ledger.writes].findLast(([key]) => readable.includes(key)) ?? []
  const newest = last && accessAt.get(last)
  // Nothing says which of two eras is the newer, unless one was recovered from the other.
  const isClear = ledger.eras.every((era) => era === last?.era || last?.era.ancestors.includes(era))
  if (!newest || !isClear) return
  const { authentication, returningUsers = [] } = plan.access?.changes ?? {}
  const announced = [...returningUsers, ...(authentication === 'off' ? ['anyone'] : [])]
  expectations.set(disk, { newest, announced, isKept: request.keepsAccess !== false })
}

export async function opensNoDoor({ site, ledger, groups, report }: Evidence): Promise<void> {
  if (!site.has('users')) return
  for (const { names, era, written } of groups) {
    const served = (await Promise.all(names.map((name) => accessOf(site, name)))).filter(Boolean)
    if (new Set(served.map((access) => JSON.stringify(access))).size > 1)
      report('members of one cluster have different users', `${names}`)
    const [access] = served
    if (!access) continue
    for (const key of written) accessAt.set(ledger.writes.get(key), access)
    const seed = [...ledger.disks.values()].find((disk) => disk.era === era)
    const { newest, announced, isKept } = (era.recovery && expectations.get(seed)) || {}
    if (!newest) continue
    const admitted = [
      ...access.users.filter((user) => !newest.users.includes(user)),
      ...(newest.isEnabled && !access.isEnabled ? ['anyone'] : []),
    ]
    if (isKept && admitted.length > 0) report('access widens by default', `to ${admitted}`)
    else if (admitted.some((user) => !announced.includes(user)))
      report('access widens unannounced', `to ${admitted}`)
  }
}
