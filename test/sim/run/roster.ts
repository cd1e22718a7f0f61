import { type Configuration, membersOf } from '../../../src/consensus/driver/index.js'
import { Violation } from '../check/violation.js'
import type { SimulatedMember } from './member.js'

export interface RosterContext {
  /** The current members. The roster modifies this array. */
  readonly members: SimulatedMember[]
  readonly newMember: (name: string, id: bigint) => SimulatedMember
  readonly broken: (error: unknown) => void
}

/** Sets up machines for added members, and decommissions those of removed members. */
export class Roster {
  /** Includes the decommissioned machines. */
  readonly all: SimulatedMember[]
  readonly #world: RosterContext

  constructor(world: RosterContext) {
    this.#world = world
    this.all = [...world.members]
  }

  /** The configuration of the member with the highest applied index. */
  get configuration(): Configuration | undefined {
    return this.#mostAdvanced()?.node?.configuration
  }

  follow(): void {
    const { members, newMember, broken } = this.#world
    const source = this.#mostAdvanced()
    if (source?.node === undefined) return
    const ids = membersOf(source.node.configuration)
    const urls = source.machine.peers?.peers
    const stores = members.flatMap(({ serving }) => (serving === undefined ? [] : [serving.store]))
    for (const member of [...members]) {
      const { id, name, serving } = member
      // A replaced member still votes in the joint configuration, until the next entry leaves it.
      const isLeaving = serving?.node.configuration.votersOutgoing.includes(id)
      const isActive = serving?.node.status().state !== 'unknown'
      if (serving?.store.status.wasRemoved(id) && !isLeaving && isActive) {
        broken(new Violation(`${name} kept running after learning of its removal`))
      }
      if (!stores.some((store) => store.status.wasRemoved(id))) continue
      members.splice(members.indexOf(member), 1)
      member.isOutOfService = true
      member.end('process')
    }
    for (const id of ids) {
      const url = urls?.get(id)?.[0]
      if (url === undefined || this.all.some((member) => member.id === id)) continue
      const member = newMember(new URL(url).hostname, id)
      this.all.push(member)
      members.push(member)
      member.start()
    }
  }

  #mostAdvanced(): SimulatedMember | undefined {
    const applied = ({ node }: SimulatedMember) => node?.status().applied ?? -1
    return this.#world.members.toSorted((left, right) => applied(right) - applied(left))[0]
  }
}
