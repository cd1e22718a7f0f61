import type { ClientWorld } from './client-world.js'

const lookIntervalMs = 300

/** One member loses its disk, and rejoins with `--replace` or `--auto-replace`. */
export class DiskLoss {
  readonly #world: ClientWorld

  constructor(world: ClientWorld) {
    this.#world = world
  }

  /** Resolves once the lost member is removed. */
  async live(): Promise<void> {
    const world = this.#world
    await world.wait(world.random.below(world.scenario.faultPhaseMs / 2))
    // A member that has not taken part yet cannot vouch for the lost one, which leaves no quorum.
    const hasJoined = ({ id }: { id: bigint }) =>
      world.members.some(({ serving }) => serving?.store.status.hasParticipated(id))
    while (!world.members.every(hasJoined)) await world.wait(lookIntervalMs)
    // The liveness check has begun, and its request to a killed process would never settle.
    if (world.over) return
    const lost = world.anyMember()
    const lostId = lost.id
    lost.loseDisk()
    const isAutomatic = world.random.below(3) === 0
    lost.flags = isAutomatic
      ? ['--auto-replace', '--auto-replace-after=1s']
      : [`--replace=${lost.name}`]
    lost.isOutOfService = false
    lost.start()
    while (!world.members.some(({ serving }) => serving?.store.status.wasRemoved(lostId))) {
      await world.wait(lookIntervalMs)
    }
    world.membersChanged++
  }
}
