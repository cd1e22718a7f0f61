import type { Random } from '../../../src/base/random.js'
import { resourceError } from '../world/faulty-reads.js'
import type { SimulatedMember } from './member.js'

const maxFaultMs = 3000
const maxIntervalMs = 1000

interface ReadFaultContext {
  readonly random: Random
  readonly members: readonly SimulatedMember[]
  readonly note: (text: string) => void
}

/**
 * Makes opens and reads fail, and scans skip rows, on one member at a time. `later` drops its
 * callback once the cluster is healed.
 */
export function injectReadFaults(
  world: ReadFaultContext,
  later: (delayMs: number, then: () => void) => void,
): void {
  const { random, members, note } = world
  later(random.below(maxIntervalMs), () => {
    const member = members[random.below(members.length)] as SimulatedMember
    note(`fault: reads of ${member.name} fail`)
    member.disk.readFault = { random, failsLookups: random.below(2) === 0 }
    if (random.below(2) === 0) {
      member.disk.readFailure = (path) =>
        random.below(4) === 0 ? resourceError(random, path) : undefined
    }
    later(random.below(maxFaultMs), () => {
      endReadFault(member)
      injectReadFaults(world, later)
    })
  })
}

export function endReadFault(member: SimulatedMember): void {
  member.disk.readFault = undefined
  member.disk.readFailure = () => undefined
}
