import type { ClientWorld } from './client-world.js'
import type { SimulatedMember } from './member.js'

const maxIntervalMs = 5000
/** Longer than most lease TTLs. */
const maxStallMs = 9000

/** Blocks all syncs on one member's disk, usually the leader's, for seconds at a time. */
export class DiskStalls {
  constructor(private readonly world: ClientWorld) {}

  async live(): Promise<void> {
    const { world } = this
    for (;;) {
      await world.wait(world.random.below(maxIntervalMs))
      if (world.over) return
      const leader = world.members.find(({ serving }) => serving?.node.status().state === 'leader')
      await this.stall(
        leader !== undefined && world.random.below(4) > 0 ? leader : world.anyMember(),
      )
    }
  }

  /** The stall is lifted when the process stops. Its pending syncs never return. */
  private async stall(member: SimulatedMember): Promise<void> {
    const { world } = this
    const { serving, disk } = member
    if (serving === undefined) return
    world.note(`fault: the disk of ${member.name} stalls`)
    const stalled = world.wait(world.random.below(maxStallMs))
    disk.hung = new Promise((resolve) => void stalled.then(() => serving.process.run(resolve)))
    const end = () => {
      disk.hung = undefined
    }
    const forget = member.onEnd(end)
    await stalled
    forget()
    end()
  }
}
