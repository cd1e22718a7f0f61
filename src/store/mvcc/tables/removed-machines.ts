// Remembers the name and peer URLs of each removed member, because its machine and certificate outlive
// it. The row holds the format (1 byte), then a ChangeMembers message, oldest first. Apply never acts
// on it, so hashes omit it, and an unreadable one counts as empty. Backups copy it as it is.

import { currentFormat } from '../../../base/formats.js'
import { ChangeMembers, MemberRecord } from '../../../wire/index.js'
import { removedMachinesRow } from '../rows/rows.js'
import type { Stage } from '../writes/stage.js'

export interface RemovedMachine {
  readonly name: string
  readonly peerUrls: readonly string[]
}

const maxMachines = 1000
const format = currentFormat('removedMachines')

export function readRemovedMachines(rows: Pick<Stage, 'get'>): RemovedMachine[] {
  return decodeRemovedMachines(rows.get(removedMachinesRow))
}

export function decodeRemovedMachines(row: Buffer | undefined): RemovedMachine[] {
  if (row?.[0] !== format) return []
  try {
    const { members } = ChangeMembers.decode(row.subarray(1))
    return members.map(({ name = '', peerUrls }) => ({ name, peerUrls }))
  } catch {
    return []
  }
}

export function rememberRemovedMachines(
  rows: Pick<Stage, 'get' | 'set'>,
  added: readonly RemovedMachine[],
): void {
  if (added.length === 0) return
  const keyOf = ({ name, peerUrls }: RemovedMachine) => JSON.stringify([name, peerUrls])
  const addedKeys = new Set(added.map(keyOf))
  const earlier = readRemovedMachines(rows).filter((each) => !addedKeys.has(keyOf(each)))
  const members = [...earlier, ...added].slice(-maxMachines).map(MemberRecord.create)
  rows.set(
    removedMachinesRow,
    Buffer.concat([Buffer.of(format), ChangeMembers.encode({ members })]),
  )
}
