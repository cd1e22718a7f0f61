import type { Configuration } from '../../../src/consensus/driver/index.js'
import { membersOf } from '../../../src/consensus/driver/index.js'
import { Violation } from '../check/violation.js'
import type { SimulatedMember } from './member.js'

export interface RosterContext {
  /** The current members. The roster modifies this array. */
  readonly members: SimulatedMember[]
  readonly newMember: (id: bigint) => SimulatedMember
  readonly broken: (error: unknown) => void
}

/** Starts processes for added members and stops those of removed members. */
export class Roster {
  private readonly gone = new Set<bigint>()

  constructor(private readonly world: RosterContext) {}

  /** The configuration of the member with the highest applied index. */
  get configuration(): Configuration | undefined {
    const nodes = this.world.members.flatMap(({ node }) => (node === undefined ? [] : [node]))
    nodes.sort((left, right) => right.status().applied - left.status().applied)
    return nodes[0]?.configuration
  }

  /** The member never runs again, but remains in the configuration. */
  lose(member: SimulatedMember): void {
    const { members } = this.world
    this.gone.add(member.id)
    members.splice(members.indexOf(member), 1)
    member.loseDisk()
  }

  follow(): void {
    const { members, newMember } = this.world
    const { configuration } = this
    if (configuration === undefined) return
    const stores = members.flatMap(({ serving }) => (serving === undefined ? [] : [serving.store]))
    for (const member of [...members]) {
      const { id, serving } = member
      // A replaced member still votes in the joint configuration, until the next entry leaves it.
      const isLeaving = serving?.node.configuration.votersOutgoing.includes(id)
      if (
        serving?.store.wasRemoved(id) &&
        !isLeaving &&
        serving.node.status().state !== 'unknown'
      ) {
        this.world.broken(new Violation(`${id} kept running after learning of its removal`))
      }
      if (!stores.some((store) => store.wasRemoved(id))) continue
      this.gone.add(id)
      members.splice(members.indexOf(member), 1)
      member.end('process')
    }
    for (const id of membersOf(configuration)) {
      if (this.gone.has(id) || members.some((member) => member.id === id)) continue
      const member = newMember(id)
      members.push(member)
      member.start()
    }
  }
}
