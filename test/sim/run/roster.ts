import type { Configuration } from '../../../src/node/index.js'
import { membersOf } from '../../../src/node/index.js'
import { Violation } from '../check/violation.js'
import type { SimulatedMember } from './member.js'

export interface RosterContext {
  /** The members that there are. This object adds and removes some. */
  readonly members: SimulatedMember[]
  readonly newMember: (id: bigint) => SimulatedMember
  readonly broken: (error: unknown) => void
}

/** Starts a process for whoever was added to the cluster, and ends that of whoever was removed. */
export class Roster {
  private readonly gone = new Set<bigint>()

  constructor(private readonly world: RosterContext) {}

  /** The members as the one that has applied most knows them. */
  get configuration(): Configuration | undefined {
    const nodes = this.world.members.flatMap(({ node }) => (node === undefined ? [] : [node]))
    nodes.sort((left, right) => right.status().applied - left.status().applied)
    return nodes[0]?.configuration
  }

  /** The member never runs again, though the cluster still counts it. */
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
      // A member that is replaced still votes in the joint configuration, until the next entry ends that.
      const isLeaving = serving?.node.configuration.votersOutgoing.includes(id)
      if (
        serving?.store.wasRemoved(id) &&
        !isLeaving &&
        serving.node.status().state !== 'unknown'
      ) {
        this.world.broken(new Violation(`${id} goes on though it knows that it was removed`))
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
