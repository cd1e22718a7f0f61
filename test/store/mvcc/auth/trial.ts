import * as fc from 'fast-check'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import type { Store } from '../../../../src/store/index.js'
import {
  ChangeAuth,
  PermissionType,
  UserAddOptions,
  type WatchResponse,
} from '../../../../src/wire/index.js'
import type { ModelRange } from '../../../sim/check/model-values.js'
import {
  changeRules,
  noRules,
  type Rules,
  UserPermissions,
} from '../../../sim/check/permissions.js'
import { assert } from '../../../sim/check/violation.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'
import { openSimulatedMember } from '../../../sim/simulated-member.js'
import { backgroundErrorLogger } from '../../../support/listening-logger.js'
import { bytes } from '../../../support/requests.js'
import {
  bytesOf,
  leases,
  letters,
  permission,
  type Request,
  range,
  request,
  roles,
  users,
} from './requests.js'

/** A request, a watch or a permission change. */
export type Step =
  | { readonly user: string; readonly request: Request }
  | { readonly user: string; readonly watched: ModelRange }
  | { readonly change: ChangeAuth }

/** Biased toward users with partial permissions. */
const user = fc.constantFrom(...users, 'ann', 'ann', 'bob', 'bob')
const role = fc.constantFrom(...roles)

const change = fc
  .oneof(
    {
      weight: 3,
      arbitrary: fc
        .record({ name: role, perm: permission })
        .map((grant) => ({ roleGrantPermission: grant })),
    },
    fc
      .record({ role, keys: range })
      .map(({ keys, ...named }) => ({ roleRevokePermission: { ...named, ...bytesOf(keys) } })),
    { weight: 3, arbitrary: fc.record({ user, role }).map((userGrantRole) => ({ userGrantRole })) },
    fc.record({ name: user, role }).map((userRevokeRole) => ({ userRevokeRole })),
    { weight: 2, arbitrary: role.map((name) => ({ roleAdd: { name } })) },
    role.map((each) => ({ roleDelete: { role: each } })),
    { weight: 2, arbitrary: user.map((name) => ({ userAdd: newUser(name) })) },
    user.map((name) => ({ userDelete: { name } })),
  )
  .map(ChangeAuth.create)

/** Excludes empty ranges, which are rejected regardless of permissions. */
const watched = range.filter(({ key, rangeEnd }) => rangeEnd <= '\0' || rangeEnd > key)

export const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 8, arbitrary: fc.record({ user, request }) },
  { weight: 1, arbitrary: fc.record({ user, watched }) },
  { weight: 2, arbitrary: fc.record({ change }) },
)

function newUser(name: string) {
  const options = UserAddOptions.create({ noPassword: true })
  return { name, password: '', hashedPassword: '', options }
}

interface OpenWatch {
  readonly user: string
  readonly watched: ModelRange
  isCanceled: boolean
}

/** Checks a store with changing permissions against a model of etcd's documented rules. */
export class Trial {
  /** Number of requests and watches checked. */
  judged = 0
  /** Number of those that were denied. */
  refused = 0
  private rules: Rules = noRules
  private attached = new Map<bigint, readonly string[]>()
  private readonly watches = new Set<OpenWatch>()

  private constructor(
    private readonly clock: SimulatedClock,
    private readonly store: Store,
  ) {}

  /** Each letter is a key attached to a lease. root has all permissions; ann and bob have some. */
  static async begin(): Promise<Trial> {
    const clock = new SimulatedClock()
    const broken = (what: string, error: unknown) => {
      throw new Error(what, { cause: error })
    }
    const trial = new Trial(
      clock,
      await openSimulatedMember(clock, { logger: backgroundErrorLogger(broken) }),
    )
    await trial.prepare()
    return trial
  }

  async close(): Promise<void> {
    await this.clock.complete(this.store.close())
  }

  async take(steps: readonly Step[]): Promise<void> {
    for (const each of steps) {
      if ('change' in each) await this.change(each.change)
      else if ('watched' in each) await this.watch(each.user, each.watched)
      else await this.request(each.user, each.request)
    }
  }

  private async prepare(): Promise<void> {
    const { store, clock } = this
    for (const id of leases) await clock.complete(store.leaseGrant({ id, ttl: 1000 }))
    for (const [at, letter] of letters.entries()) {
      await clock.complete(
        store.put({ key: bytes(letter), lease: leases[at % leases.length] ?? 0n }),
      )
    }
    for (const name of users) await this.change({ userAdd: newUser(name) })
    for (const name of roles) await this.change({ roleAdd: { name } })
    await this.change({ userGrantRole: { user: 'root', role: 'root' } })
    await this.change({ userGrantRole: { user: 'ann', role: 'one' } })
    await this.change({ userGrantRole: { user: 'bob', role: 'two' } })
    const { READ, WRITE, READWRITE } = PermissionType
    await this.grant('one', READWRITE, { key: 'a', rangeEnd: 'd' })
    await this.grant('two', WRITE, { key: 'a', rangeEnd: '\0' })
    await this.grant('two', READ, { key: 'b', rangeEnd: '' })
    await this.change({ enable: {} })
    await this.lookAtLeases()
  }

  private grant(name: string, permType: number, keys: ModelRange): Promise<void> {
    return this.change({ roleGrantPermission: { name, perm: { permType, ...bytesOf(keys) } } })
  }

  private async change(init: Partial<ChangeAuth>): Promise<void> {
    const after = changeRules(this.rules, ChangeAuth.create(init))
    const outcome = await this.outcomeOf(this.store.auth.change(init))
    const expected = typeof after === 'string' ? after : 'done'
    assert(outcome === expected, `the change is answered ${outcome} and not ${expected}`)
    if (typeof after !== 'string') this.rules = after
    for (const watch of this.watches) {
      const goesOn = this.rightsOf(watch.user).mayRead(watch.watched)
      const what = `the watch of ${watch.user} on ${JSON.stringify(watch.watched)}`
      assert(goesOn !== watch.isCanceled, `${what} ${goesOn ? 'ends' : 'goes on'}`)
      if (!goesOn) this.watches.delete(watch)
    }
  }

  private async watch(name: string, keys: ModelRange): Promise<void> {
    const watch = { user: name, watched: keys, isCanceled: false }
    const answered = new Promise<void>((resolve) => {
      const send = ({ canceled }: WatchResponse) => {
        watch.isCanceled ||= canceled
        resolve()
        return true
      }
      this.store.watch({ send }, { caller: { user: name } }).create(bytesOf(keys))
    })
    await this.clock.complete(answered)
    const isAllowed = this.rightsOf(name).mayRead(keys)
    this.judge(`${name}: watch ${JSON.stringify(keys)}`, isAllowed, watch.isCanceled)
    if (isAllowed) this.watches.add(watch)
  }

  private async request(name: string, { what, ask, isAllowed }: Request): Promise<void> {
    const expected = isAllowed(this.rightsOf(name), name)
    const before = this.store.header().revision
    const outcome = await this.outcomeOf(ask(this.store, { caller: { user: name } }))
    // This transaction is invalid for every user.
    if (outcome === 'duplicate-key') return
    const isRefused = outcome === 'permission-denied'
    this.judge(`${name}: ${what}`, expected, isRefused)
    const { revision } = this.store.header()
    assert(!isRefused || revision === before, `${name} is refused and changes something: ${what}`)
    if (revision !== before) await this.lookAtLeases()
  }

  private judge(what: string, isAllowed: boolean, isRefused: boolean): void {
    this.judged++
    if (isRefused) this.refused++
    assert(isAllowed !== isRefused, `${what} is ${isRefused ? 'refused' : 'allowed'}`)
  }

  private rightsOf(name: string): UserPermissions {
    return new UserPermissions(this.rules, name, (lease) => this.attached.get(lease) ?? [])
  }

  private async lookAtLeases(): Promise<void> {
    for (const id of leases) {
      const { keys } = await this.clock.complete(this.store.leaseTimeToLive({ id, keys: true }))
      this.attached.set(id, keys.map(String))
    }
  }

  private async outcomeOf(call: Promise<unknown>): Promise<string> {
    try {
      await this.clock.complete(call)
      return 'done'
    } catch (error) {
      if (error instanceof MetastoreError) return error.code
      throw error
    }
  }
}
