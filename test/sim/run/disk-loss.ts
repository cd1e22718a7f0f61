import type { ClientWorld } from './client-world.js'
import type { Roster } from './roster.js'

const lookIntervalMs = 300

/**
 * One member permanently loses its disk, and an empty member keeps trying to replace it, as with
 * `--replace`.
 */
export class DiskLoss {
  constructor(
    private readonly world: ClientWorld,
    private readonly roster: Roster,
  ) {}

  /** Resolves once the lost member is removed. */
  async live(): Promise<void> {
    const { world, roster } = this
    await world.wait(world.random.below(world.scenario.faultPhaseMs / 2))
    const lost = world.anyMember()
    roster.lose(lost)
    let isAdded = false
    while (!world.members.some(({ serving }) => serving?.store.wasRemoved(lost.id))) {
      if (!isAdded) isAdded = await this.ask(`m${lost.id}`)
      await world.wait(lookIntervalMs)
      roster.follow()
    }
    world.membersChanged++
  }

  private async ask(name: string): Promise<boolean> {
    const { world } = this
    const member = world.anyMember()
    if (member.serving === undefined) return false
    const { outcome, error } = await world.call(member, member.serving, ({ cluster }) =>
      cluster.replaceMember(name, [`http://${name}:1`]),
    )
    world.note(`replace ${name} at member ${member.id}: ${outcome ? 'done' : error}`)
    return outcome !== undefined
  }
}
