// Rule 7: no procedure lets a removed user, an old password, old token claims or a former owner back in, or turns
// authentication off, where newer access was readable. No ownership or binding is lost either.
// Here, access only ever narrows, unless the operator passes `--keep-access=false`.

import { asProgram } from '../../../src/base/caller.js'
import type { RecoveryRequest } from '../../../src/extras/recovery/recover/recover.js'
import { BcryptPasswords } from '../../../src/store/auth/passwords.js'
import { UserAddOptions } from '../../../src/wire/index.js'
import type { DiskRecord, Group, Ledger } from './ledger.js'
import { type CommandResult, jobIssuer, type Site } from './site.js'

interface Evidence {
  readonly site: Site
  readonly ledger: Ledger
  readonly groups: readonly Group[]
  readonly report: (kind: string, detail: string) => void
}

interface Access {
  readonly isEnabled: boolean
  readonly users: readonly string[]
  /** When root's password was set. */
  readonly passwordMs: number
  /** The prefixes of the owner. */
  readonly owned: readonly string[]
  /** When the owner set the claims of its job, if that has any. */
  readonly bindingMs: number | undefined
}

/** What a prepared seed may serve. */
interface Expectation {
  readonly newest: Access
  readonly isKept: boolean
  readonly announced: readonly string[]
}

const users = ['root', 'u1', 'u2', 'u3']
/** These sort before root, so they are never removed. The owner keeps its first prefix. */
const owner = 'ann'
const job = 'a/job'
const prefixes = ['a/', 'b/', 'c/', 'd/']
const asOwner = { caller: { user: owner } }
const bindingAt = (timeMs: number) => ({
  issuer: jobIssuer,
  claims: [{ name: 'set-at', value: `${Math.floor(timeMs)}` }],
})
/** The access at the time of each acknowledged write. */
const accessAt = new WeakMap<object, Access>()
const expectations = new WeakMap<DiskRecord, Expectation>()

/** The sites in which the operator has asked for old access. */
const reopened = new WeakSet<Site>()

export async function addUsers(site: Site): Promise<void> {
  const { auth } = site.store('a')
  // bcrypt runs on a real thread, which simulated time does not wait for.
  const { hash } = BcryptPasswords.prototype
  BcryptPasswords.prototype.hash = async () => 'password-set-at-0.'
  const added = users.map((name) => {
    const options = UserAddOptions.create({ noPassword: name !== 'root' })
    return auth.change({ userAdd: { name, password: 'first', hashedPassword: '', options } })
  })
  await site.complete(Promise.all(added)).finally(() => {
    BcryptPasswords.prototype.hash = hash
  })
  await site.complete(auth.change({ userGrantRole: { user: 'root', role: 'root' } }))
  if (!site.has('owners')) return
  for (const request of [
    { name: owner, noPassword: true, own: prefixes },
    { name: job, binding: bindingAt(0) },
  ])
    await site.complete(auth.changeUser({ ...request, create: true }, asProgram))
}

/** Removes a user, changes root's password, and enables authentication. The owner loses a prefix, and rebinds its job. */
export async function restrict(site: Site, name: string | undefined): Promise<void> {
  const access = name ? await accessOf(site, name) : undefined
  const last = access?.users.at(-1)
  if (!last) return
  const hashedPassword = btoa(`password-set-at-${Math.floor(site.nowMs)}.`)
  for (const change of [
    ...(last === 'root' ? [] : [{ userDelete: { name: last } }]),
    { userChangePassword: { name: 'root', password: '', hashedPassword } },
    { enable: {} },
  ])
    await site.attempt(site.store(name)?.auth.change(change), 1000)
  if (access.owned.length === 0) return
  for (const [request, options] of [
    [{ name: owner, disown: access.owned.slice(1).slice(-1) }, asProgram],
    [{ name: job, binding: bindingAt(site.nowMs) }, asOwner],
  ] as const)
    await site.attempt(site.store(name)?.auth.changeUser(request, options), 1000)
}

async function accessOf(site: Site, name: string): Promise<Access | undefined> {
  const store = site.store(name)
  const read = async () => {
    const { users } = await store.auth.users()
    // Only a snapshot shows a password's hash.
    let saved = ''
    for await (const { blob } of store.snapshot({})) saved += Buffer.from(blob).toString('latin1')
    const passwordMs = Number(/password-set-at-(\d+)\./.exec(saved)?.[1] ?? Infinity)
    const listed = site.has('owners') ? (await store.auth.listUsers(asProgram)).users : []
    const owned = listed.find((user) => user.name === owner)?.ownedPrefixes ?? []
    const claim = listed.find((user) => user.name === job)?.binding?.claims[0]
    const bindingMs = claim && Number(claim.value)
    return { isEnabled: store.auth.status().enabled, users, passwordMs, owned, bindingMs }
  }
  return store && site.attempt(read(), 500)
}

/** Notes the newest access that the run could read: that of the last write on its disk or in the backup. */
export function expectAccess(
  { site, ledger }: Evidence,
  { name, request, plan, isDone }: CommandResult & { name: string; request: RecoveryRequest },
): void {
  if (!site.has('users') || (plan && !isDone)) return
  if (request.keepsAccess === false) reopened.add(site)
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
  const { authentication, returningUsers = [], passwords = [] } = plan.access?.changes ?? {}
  const { owners = [], bindings = [] } = plan.access?.changes ?? {}
  const announced = [
    ...returningUsers,
    ...passwords.map((user) => `${user}'s old password`),
    ...[...owners, ...returningUsers].map((user) => `${user} as an owner`),
    ...[...bindings, ...returningUsers].map((user) => `${user}'s old claims`),
    ...(authentication === 'off' ? ['anyone'] : []),
  ]
  expectations.set(disk, { newest, announced, isKept: request.keepsAccess !== false })
}

export async function opensNoDoor({ site, ledger, groups, report }: Evidence): Promise<void> {
  if (!site.has('users')) return
  for (const { names, era, keys, written } of groups) {
    const served = (await Promise.all(names.map((name) => accessOf(site, name)))).filter(Boolean)
    if (new Set(served.map((access) => JSON.stringify(access))).size > 1)
      report('members of one cluster have different users', `${names}`)
    const [access] = served
    if (!access) continue
    if (access.users.includes(owner) && access.owned[0] !== prefixes[0])
      report('an ownership is lost', `on ${names}`)
    if (access.users.includes(job) && access.bindingMs === undefined)
      report('a token binding is lost', `on ${names}`)
    for (const key of written) accessAt.set(ledger.writes.get(key), access)
    const seed = [...ledger.disks.values()].find((disk) => disk.era === era)
    // Any other procedure, such as an automatic restore, has at least the access of the last write that it kept.
    const last = [...ledger.writes].findLast(
      ([key, write]) => write.era !== era && keys.includes(key),
    )
    const inherited = { newest: last && accessAt.get(last[1]), announced: [], isKept: true }
    const { newest, announced, isKept } =
      (era.recovery && expectations.get(seed)) || (reopened.has(site) ? {} : inherited)
    if (!newest) continue
    // A cluster that came back empty admits everyone and has removed nobody, so any login narrows its access.
    if (newest.users.length === 0 && access.isEnabled) continue
    const admitted = [
      ...access.users.filter((user) => !newest.users.includes(user)),
      ...(access.passwordMs < newest.passwordMs ? ["root's old password"] : []),
      ...(access.owned.some((each) => !newest.owned.includes(each))
        ? [`${owner} as an owner`]
        : []),
      ...(access.bindingMs < newest.bindingMs ? [`${job}'s old claims`] : []),
      ...(newest.isEnabled && !access.isEnabled ? ['anyone'] : []),
    ]
    if (isKept && admitted.length > 0) report('access widens by default', `to ${admitted}`)
    else if (admitted.some((user) => !announced.includes(user)))
      report('access widens unannounced', `to ${admitted}`)
  }
}
