import { decodeChange, type Entry } from '../../../src/consensus/raft/index.js'

interface Version {
  /** The index of the entry that created this configuration. */
  readonly index: number
  readonly voters: ReadonlySet<bigint>
  /** The outgoing voters of a joint configuration. */
  readonly outgoing: ReadonlySet<bigint>
  readonly learners: ReadonlySet<bigint>
}

/**
 * Derives the voters from committed entries. Implemented independently, so that the core is not
 * checked against itself.
 */
export class ConfigurationModel {
  private readonly versions: Version[]

  constructor(voters: readonly bigint[]) {
    const nobody = new Set<bigint>()
    this.versions = [{ index: 0, voters: new Set(voters), outgoing: nobody, learners: nobody }]
  }

  /** Must be called in order, when each entry is first committed. Returns the promoted learners. */
  committed({ index, kind, data }: Entry): readonly bigint[] {
    const before = this.versions.at(-1)
    if (kind !== 'configuration' || before === undefined) return []
    const { changes } = decodeChange(data)
    const voters = new Set(before.voters)
    const learners = new Set(before.learners)
    for (const change of changes) {
      voters.delete(change.id)
      learners.delete(change.id)
      if (change.kind === 'add-voter') voters.add(change.id)
      if (change.kind === 'add-learner') learners.add(change.id)
    }
    const outgoing = changes.length > 1 ? before.voters : new Set<bigint>()
    this.versions.push({ index, voters, outgoing, learners })
    return [...voters].filter((id) => before.learners.has(id))
  }

  wasRemoved(member: bigint): boolean {
    const last = this.versions.findLastIndex(
      ({ voters, learners }) => voters.has(member) || learners.has(member),
    )
    return last >= 0 && last < this.versions.length - 1
  }

  /**
   * Whether the voters selected by `has` form a quorum for a member that has applied up to
   * `applied` and may be about to apply the next change.
   */
  isQuorum(applied: number, has: (voter: bigint) => boolean): boolean {
    const current = this.versions.findLastIndex(({ index }) => index <= applied)
    return this.versions
      .slice(current)
      .some(({ voters, outgoing }) => isMajority(voters, has) && isMajority(outgoing, has))
  }
}

function isMajority(voters: ReadonlySet<bigint>, has: (voter: bigint) => boolean): boolean {
  return voters.size === 0 || [...voters].filter(has).length * 2 > voters.size
}
