import type { Random } from '../../../src/base/random.js'
import type { Store } from '../../../src/store/index.js'
import { ChangeAuth, PermissionType, UserAddOptions } from '../../../src/wire/index.js'
import { changeRules } from '../check/permissions.js'
import type { ClientWorld } from './client-world.js'

type Change = Partial<ChangeAuth>

const roles = ['all', 'some']
/** The maximum pause between changes. */
const restMs = 1500

/** Enables authentication, then changes users, roles and permissions while clients are running. */
export class Administrator {
  constructor(private readonly world: ClientWorld) {}

  async live(): Promise<void> {
    const { world } = this
    for (const change of beginning) {
      while (!world.over && !(await this.change(change)) && this.isMissing(change)) {
        await world.wait(50)
      }
    }
    while (!world.over) {
      await world.wait(world.random.below(restMs))
      await this.change(this.drawChange())
    }
  }

  /** Returns whether the change succeeded. */
  private async change(change: Change): Promise<boolean> {
    const { world } = this
    const member = world.anyMember()
    if (member.serving === undefined) return false
    const ask = ({ auth }: Store) => auth.change(change)
    const { outcome, error } = await world.call(member, member.serving, ask)
    world.note(`${Object.keys(change)} at member ${member.name}: ${outcome ? 'done' : error}`)
    return outcome !== undefined
  }

  /** A change may have been applied even though its response was lost. */
  private isMissing(change: Change): boolean {
    const { rules } = this.world.appliedLog.state
    const after = changeRules(rules, ChangeAuth.create(change))
    return typeof after !== 'string' && after !== rules
  }

  private drawChange(): Change {
    const { random, appliedLog } = this.world
    const { enabled, users: known } = appliedLog.state.rules
    if (!enabled) return { enable: {} }
    const user = drawUser(random)
    const role = roles[random.below(roles.length)] as string
    if (!known.has(user)) return { userAdd: newUser(user) }
    const drawn = random.below(20)
    if (drawn === 0) return { disable: {} }
    if (drawn === 1) return { userDelete: { name: 'ann' } }
    if (drawn < 8) return { userGrantRole: { user, role } }
    if (drawn < 12) return { userRevokeRole: { name: user, role } }
    const keys = this.drawKeys()
    if (drawn < 15) return { roleRevokePermission: { role, ...keys } }
    return { roleGrantPermission: { name: role, perm: { permType: random.below(3), ...keys } } }
  }

  private drawKeys(): typeof everything {
    const { random, scenario } = this.world
    if (random.below(2) === 0) return everything
    const key = Buffer.from(`k${random.below(scenario.keys)}`)
    return { key, rangeEnd: Buffer.from(['', '\0', 'z'][random.below(3)] as string) }
  }
}

const users = ['ann', 'bob', 'root']

/** Picks root or one of the users whose permissions change. */
export function drawUser(random: Random): string {
  return users[random.below(users.length)] as string
}

const everything = { key: Buffer.from('k'), rangeEnd: Buffer.from('z') }

const beginning: readonly Change[] = [
  ...users.map((name) => ({ userAdd: newUser(name) })),
  ...roles.map((name) => ({ roleAdd: { name } })),
  { userGrantRole: { user: 'root', role: 'root' } },
  { userGrantRole: { user: 'ann', role: 'all' } },
  { userGrantRole: { user: 'bob', role: 'some' } },
  grantEverything('all', PermissionType.READWRITE),
  grantEverything('some', PermissionType.READ),
  { enable: {} },
]

function grantEverything(name: string, permType: number): Change {
  return { roleGrantPermission: { name, perm: { permType, ...everything } } }
}

function newUser(name: string) {
  const options = UserAddOptions.create({ noPassword: true })
  return { name, password: '', hashedPassword: '', options }
}
