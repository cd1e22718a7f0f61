import type { ReplicatedStore } from '../../../src/store/index.js'
import type { Bound } from '../../support/bound-store.js'
import { peerUrlOf } from '../world/machine.js'
import type { ClientWorld } from './client-world.js'
import type { Roster } from './roster.js'

/** The maximum pause between changes. */
const restMs = 1500
const mostVoters = 5

type Change = (store: Bound<ReplicatedStore>) => Promise<unknown>

/** Adds, promotes, updates and removes members while clients are running. */
export class Operator {
  private added = 0

  constructor(
    private readonly world: ClientWorld,
    private readonly roster: Roster,
  ) {}

  async live(): Promise<void> {
    const { world, roster } = this
    while (!world.over) {
      await world.wait(world.random.below(restMs))
      roster.follow()
      const change = this.drawChange()
      const member = world.anyMember()
      if (change === undefined || member.serving === undefined) continue
      const [what, ask] = change
      const { outcome, error } = await world.call(member, member.serving, ask)
      world.note(`${what} at member ${member.name}: ${outcome ? 'done' : error}`)
      if (outcome !== undefined) world.membersChanged++
    }
  }

  private drawChange(): readonly [string, Change] | undefined {
    const { configuration } = this.roster
    if (configuration === undefined) return undefined
    const { voters, learners } = configuration
    const { random } = this.world
    const any = (ids: readonly bigint[]) => ids[random.below(ids.length)] ?? 0n
    const peerUrls = [peerUrlOf(`n${++this.added}`)]
    const drawn = random.below(10)
    const down = this.world.members.find(({ running }) => !running)
    if (down !== undefined && drawn > 5) {
      const replace: Change = ({ cluster }) => cluster.replaceMember(down.name, peerUrls)
      return [`replace ${down.name}`, replace]
    }
    if (learners.length > 0 && drawn < 5) {
      const id = any(learners)
      return [`promote ${id}`, ({ cluster }) => cluster.promoteMember({ id })]
    }
    if (drawn < 2) {
      // A member that has not joined yet is recognized by its URLs, so those must not change.
      const { id, name, node } = this.world.anyMember()
      if (node === undefined) return undefined
      const update = { id, peerUrls: [peerUrlOf(name), ...peerUrls] }
      return [`move ${name}`, ({ cluster }) => cluster.updateMember(update)]
    }
    if (voters.length < mostVoters && drawn < 7) {
      const isLearner = random.below(3) > 0
      return ['add a member', ({ cluster }) => cluster.addMember({ peerUrls, isLearner })]
    }
    const id = any([...voters, ...learners])
    return [`remove ${id}`, ({ cluster }) => cluster.removeMember({ id })]
  }
}
