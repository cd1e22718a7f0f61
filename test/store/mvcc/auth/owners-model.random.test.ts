// Random commands of owners, other users and root are applied to the real state machine. The oracle
// knows no rule of the planner. It probes what each user can do, and follows who knows which secret.

import { expect, test, vi } from 'vitest'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import * as planner from '../../../../src/store/mvcc/auth/change-user.js'
import { KeyValueState, keysOf } from '../../../../src/store/mvcc/index.js'
import {
  AuthUserAddRequest,
  ChangeAuth,
  ChangeUserRequest,
  Command,
  CommandHeader,
  PermissionType,
} from '../../../../src/wire/index.js'
import { cases } from '../../../support/effort.js'
import { bytes } from '../../../support/requests.js'
import { seededRandom } from '../../../support/seeded-random.js'

const { READ, WRITE, READWRITE } = PermissionType

const names = ['root', 'ann', 'bob', 'cat', 'a/', 'a/ci', 'a/x/ci', 'a/x/job', 'ab/ci', 'b/ci']
const prefixes = ['a/', 'a/x/', 'a/x/y/', 'a/z/', 'ab/', 'b/', 'b/x/']
/** Each prefix, a key inside it, and its neighbours on both sides. */
const keys = [
  ...prefixes.flatMap((prefix) => [prefix, `${prefix}k`, prefix.slice(0, -1), endOf(prefix)]),
  '\0',
  'z',
  '__metastore/k',
]

function endOf(prefix: string): string {
  return `${prefix.slice(0, -1)}0`
}

interface Step {
  readonly actor: string
  readonly change: Partial<ChangeAuth>
}

/** What a user can do, such as `write a/k` or `own a/k`, and what it logs in with. */
interface Account {
  readonly abilities: ReadonlySet<string>
  readonly secrets: readonly string[]
}

const nobody: Account = { abilities: new Set(), secrets: [] }
const keyOf = (ability: string) => ability.slice(ability.indexOf(' ') + 1)

class World {
  readonly engine = new MemoryEngine()
  state: KeyValueState
  #index = 0

  /** Returns whether the users or roles changed. */
  async apply({ actor, change }: Step): Promise<boolean> {
    const { revision } = this.state.auth
    const header = CommandHeader.create({ user: actor })
    const command = Command.create({ header, changeAuth: ChangeAuth.create(change) })
    await this.state.apply(++this.#index, 1, Command.decode(Command.encode(command)))
    this.state.commit()
    return this.state.auth.revision > revision
  }

  async restart(): Promise<void> {
    this.state = await KeyValueState.open(this.engine)
  }

  accounts(): Map<string, Account> {
    return new Map(this.state.auth.userNames.map((name) => [name, this.#account(name)]))
  }

  #account(user: string): Account {
    const { auth } = this.state
    const { password, binding, roles } = auth.user(user)
    // Denials throw, which is too slow for thousands of probes.
    const writable = roles
      .flatMap((role) => auth.role(role)?.keyPermission ?? [])
      .filter(({ permType }) => permType !== READ)
      .map(({ key, rangeEnd }) => keysOf(key, rangeEnd))
    const isRoot = roles.includes('root')
    const can = {
      read: (key) => auth.mayRead({ user }, { start: key, end: `${key}\0` }),
      write: (key) => writable.some(({ start, end }) => start <= key && !(key >= end)),
      own: (key) => auth.ownedBy(user).some((prefix) => key.startsWith(prefix)),
    }
    const abilities = Object.entries(can).flatMap(([verb, test]) =>
      keys.filter((key) => isRoot || test(key)).map((key) => `${verb} ${key}`),
    )
    return {
      abilities: new Set([...abilities, ...(isRoot ? ['administer everything'] : [])]),
      secrets: [password.toString('hex'), binding?.claims[0].value].filter(Boolean),
    }
  }
}

class Oracle {
  /** The people who know each secret. */
  readonly #knowers = new Map<string, ReadonlySet<string>>()
  /** All that each person was ever given, directly or by somebody who trusted them with a login. */
  readonly #given = new Map<string, Set<string>>()

  #whoKnows(secrets: readonly string[]): string[] {
    return secrets.flatMap((secret) => [...(this.#knowers.get(secret) ?? [])])
  }

  /** Returns what is wrong with a step. */
  *judge(
    { actor, change }: Step,
    before: ReadonlyMap<string, Account>,
    after: ReadonlyMap<string, Account>,
  ): Generator<string> {
    const { abilities: powers = new Set<string>(), secrets: ownSecrets = [] } =
      before.get(actor) ?? {}
    const isRoot = powers.has('administer everything')
    const isOutside = (ability: string) => !powers.has(`own ${keyOf(ability)}`)
    const request = change.changeUser
    // Whoever can log in as the actor learns what the actor chooses.
    const choosers = new Set(isRoot ? [] : [actor, ...this.#whoKnows(ownSecrets)])

    for (const name of names) {
      const [old, now] = [before.get(name) ?? nobody, after.get(name) ?? nobody]
      const changed = [...old.abilities.symmetricDifference(now.abilities)]
      const hasOtherLogin =
        `${old.secrets}` !== `${now.secrets}` || before.has(name) !== after.has(name)
      if (request && request.name !== name && (changed.length > 0 || hasOtherLogin))
        yield `a change to ${request.name} affects ${name}`
      if (!isRoot) {
        if (changed.some(isOutside)) yield `${name}'s access changes outside the prefix`
        if (hasOtherLogin && [...old.abilities].some(isOutside))
          yield `the login of ${name} changes, who has access elsewhere`
        if (
          hasOtherLogin &&
          !prefixes.some((each) => isWithin(name, each) && !isOutside(`own ${each}`))
        )
          yield `the login of ${name} changes, whose name is outside the prefix`
        const whole = outermost(prefixes.filter((each) => !isOutside(`own ${each}`)))
        if (whole.some((prefix) => changed.includes(`own ${prefix}`)))
          yield `${name} becomes or stops being the actor's equal`
      }

      for (const secret of now.secrets) this.#knowers.getOrInsert(secret, choosers)
      const knowers = this.#whoKnows(now.secrets)
      const gained = now.abilities.difference(old.abilities)
      // etcd's RPCs cannot ask for trust.
      const isTrusted = request?.trustTeam ?? true
      for (const person of [name, ...(isTrusted ? knowers : [])])
        this.#given.set(person, gained.union(this.#given.get(person) ?? new Set()))
      for (const person of knowers) {
        const [excess] = now.abilities.difference(this.#given.get(person) ?? new Set())
        if (excess) yield `${person} can log in as ${name}, and so ${excess}`
      }
    }
  }
}

function isWithin(name: string, prefix: string): boolean {
  return name !== prefix && name.startsWith(prefix)
}

function outermost(list: readonly string[]): string[] {
  return list.filter((each) => !list.some((other) => isWithin(each, other)))
}

const changeUser = (actor: string, request: Partial<ChangeUserRequest>): Step => ({
  actor,
  change: { changeUser: ChangeUserRequest.create(request) },
})
const asRoot = (change: Partial<ChangeAuth>): Step => ({ actor: 'root', change })

const setup = [
  asRoot({ userAdd: AuthUserAddRequest.create({ name: 'root' }) }),
  asRoot({ userGrantRole: { user: 'root', role: 'root' } }),
  asRoot({ roleAdd: { name: 'shared' } }),
  asRoot({ enable: {} }),
  changeUser('root', { name: 'ann', create: true, noPassword: true, own: ['a/'] }),
  changeUser('root', { name: 'bob', create: true, noPassword: true, own: ['b/'] }),
  changeUser('root', { name: 'cat', create: true, noPassword: true }),
  changeUser('ann', { name: 'cat', own: ['a/x/'] }),
]

/** Returns a generator of steps. Most are plausible, or nearly all would be rejected. */
function stepsOf(seed: number, world: World): () => Step {
  const { below } = seededRandom(seed)
  const pick = <T>(items: readonly T[]): T => items[below(items.length)]
  const rarely = <T>(draw: () => T): T[] => (below(4) === 0 ? [draw()] : [])
  let secrets = 0
  const hash = () => btoa(`secret ${++secrets}`)
  const permission = (near: readonly string[]) => {
    const prefix = pick(near)
    const [key, end] = pick([
      ...Array(4).fill([prefix, endOf(prefix)]),
      [`${prefix}k`, ''],
      [prefix, pick(['\0', `${endOf(prefix)}\0`])],
      [pick(keys), pick(['', ...keys])],
    ])
    return { permType: pick([READ, WRITE, READWRITE]), key: bytes(key), rangeEnd: bytes(end) }
  }
  const etcdChange = (): Partial<ChangeAuth> => {
    const name = pick(names.slice(1))
    const role = pick(['shared', 'shared', `user:${name}`, `user:${pick(names)}`])
    const perm = permission(prefixes)
    return pick([
      { userGrantRole: { user: name, role: below(6) === 0 ? 'root' : role } },
      { userGrantRole: { user: name, role } },
      { userRevokeRole: { name, role: pick([role, 'root']) } },
      { roleGrantPermission: { name: role, perm } },
      { roleRevokePermission: { role, key: perm.key, rangeEnd: perm.rangeEnd } },
      { userAdd: AuthUserAddRequest.create({ name, hashedPassword: hash() }) },
      { userChangePassword: { name, password: '', hashedPassword: hash() } },
      below(2) === 0 ? { userDelete: { name } } : { roleAdd: { name: role } },
    ])
  }
  return () => {
    if (below(8) === 0) return asRoot(etcdChange())
    const { auth } = world.state
    const owners = names.filter((each) => auth.ownedBy(each).length > 0)
    const actor = pick([...owners, ...owners, ...owners, 'root', pick(names)])
    const mostlyOwn = (items: readonly string[]) => {
      const own = items.filter((each) => auth.ownedBy(actor).some((it) => each.startsWith(it)))
      return own.length > 0 && below(5) > 0 ? own : items
    }
    const name = pick(below(3) === 0 ? names : mostlyOwn(names))
    const near = mostlyOwn(prefixes)
    if (below(12) === 0) return changeUser(actor, { name, remove: true })
    const create = (auth.user(name) === undefined) === below(10) > 0
    const login = () =>
      pick([
        { password: hash() },
        { password: hash() },
        { noPassword: true },
        { binding: { issuer: 'https://ci.example', claims: [{ name: 'sub', value: hash() }] } },
      ])
    const held = auth.role(`user:${name}`)?.keyPermission ?? []
    return changeUser(actor, {
      name,
      create,
      ...(create || below(3) === 0 ? login() : {}),
      grant: below(2) === 0 ? [permission(near)] : [],
      revoke: rarely(() => pick([...held, permission(near)])),
      own: rarely(() => pick(below(10) === 0 ? ['', '/', 'a', '__metastore/'] : near)),
      disown: below(2) === 0 ? rarely(() => pick(near)) : [],
      trustTeam: below(5) === 0,
    })
  }
}

/** Returns the first step's faults, and how many changes by owners were accepted until then. */
async function explore(seed: number): Promise<{ faults: string[]; accepted: number }> {
  const world = new World()
  await world.restart()
  const oracle = new Oracle()
  const draw = stepsOf(seed, world)
  let before = new Map<string, Account>()
  let accepted = 0
  for (let at = 0; at < 150; at++) {
    const step = setup[at] ?? draw()
    const { users, roles } = world.state.auth.contents
    if (!(await world.apply(step)) && at >= setup.length) {
      const { contents } = world.state.auth
      if (isSame(contents.users, users) && isSame(contents.roles, roles)) continue
      return { faults: [`seed ${seed}, step ${at} changes access at one auth revision`], accepted }
    }
    if (step.actor !== 'root') accepted++
    const after = world.accounts()
    // Until the setup's first steps have created root, it acts without an account.
    const faults = [...oracle.judge(step, at < 2 ? after : before, after)]
    const where = `seed ${seed}, step ${at}, as ${step.actor}`
    if (faults.length > 0) return { faults: faults.map((each) => `${where}: ${each}`), accepted }
    before = after
  }
  await world.restart()
  expect(world.accounts(), `seed ${seed}, after a restart`).toEqual(before)
  return { faults: [], accepted }
}

function isSame(left: readonly object[], right: readonly object[]): boolean {
  return left.length === right.length && left.every((each, at) => each === right[at])
}

const seeds = Array.from({ length: cases(40) }, (_, at) => at + 1)

test("no sequence of owners' commands widens access", async () => {
  let total = 0
  for (const seed of seeds) {
    const { faults, accepted } = await explore(seed)
    expect(faults).toEqual([])
    total += accepted
  }
  expect(total / seeds.length).toBeGreaterThan(10)
})

const { planUserChange } = planner

test.for<{ bug: string; fault: string; plan: typeof planUserChange }>([
  {
    bug: "ignores a shared role's access when an owner sets a login",
    fault: 'who has access elsewhere',
    plan: (table, actor, request) => {
      const { role } = table
      using _hidden = vi.spyOn(table, 'role').mockImplementation((name) => {
        const found = role.call(table, name)
        return name === 'shared' ? found && { ...found, keyPermission: [] } : found
      })
      return planUserChange(table, actor, request)
    },
  },
  {
    bug: 'gives access elsewhere to a login that an owner knows',
    fault: 'can log in as',
    plan: (table, actor, request) => planUserChange(table, actor, { ...request, trustTeam: true }),
  },
])('the model finds a planner that $bug', async ({ fault, plan }) => {
  using _bug = vi.spyOn(planner, 'planUserChange').mockImplementation(plan)
  let faults = []
  for (let seed = 1; seed <= 100 && faults.length === 0; seed++) ({ faults } = await explore(seed))
  expect(faults).toContainEqual(expect.stringContaining(fault))
})
