import type { ClientWorld } from './client-world.js'
import type { SimulatedMember } from './member.js'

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
    const lost = world.anyMember()
    const lostId = lost.id
    lost.loseDisk()
    const isAutomatic = world.random.below(3) === 0 && (await this.#isRemembered(lost))
    lost.flags = isAutomatic
      ? ['--auto-replace', '--auto-replace-after=1s']
      : [`--replace=${lost.name}`]
    lost.isOutOfService = false
    lost.start()
    while (!world.members.some(({ serving }) => serving?.store.wasRemoved(lostId))) {
      await world.wait(lookIntervalMs)
    }
    world.membersChanged++
  }

  /**
   * `--auto-replace` detects the loss only if a reachable peer remembers the member, so this waits
   * for the faults to stop.
   */
  async #isRemembered(lost: SimulatedMember): Promise<boolean> {
    const world = this.#world
    const others = world.members.filter((member) => member !== lost)
    while (!world.over || others.some(({ serving }) => serving === undefined)) {
      await world.wait(lookIntervalMs)
    }
    return others.every(({ serving }) => serving?.store.hasTakenPart(lost.id))
  }
}
