// Says how to undo a rejected change, or what to do instead.

import { messageOf } from '../../../base/errors/errors.js'
import type { Finding } from '../../../settings/index.js'
import { printedCommand, scopeFlags } from '../../output/printed-command.js'

const fixedAdvice = {
  uncertain: 'It is uncertain which change is at fault. Undo the bad one among these:',
  stable: "These are the stable values, so there is no change to undo; check the program's log.",
  hidden:
    'The change is in a prefix that you may not read; ask a user who may to run this command.',
  'no-history':
    'No earlier valid state is in the history, which may be compacted; write valid settings instead.',
  leased: 'The key belongs to a lease, which an undo skips; correct the client that writes it.',
  offsets: "The key holds a consumer's offsets, which an undo skips; make the schema ignore it.",
  record: 'The key holds rollout state, which an undo skips; make the schema ignore it.',
  unsupported:
    'This server has no undo; revert the change in your settings file and import it again.',
}

/** Returns a command line for a shell, if one revision can be undone. */
export function undoCommand({ undo }: Finding, endpoints: string | undefined): string | undefined {
  if (undo?.kind !== 'planned') return undefined
  return printedCommand('undo', [String(undo.revision)], [], endpoints)
}

export function undoAdvice(finding: Finding, endpoints: string | undefined): string | undefined {
  const { undo, exact } = finding
  if (undo === undefined) return undefined
  switch (undo.kind) {
    case 'planned':
      return `To undo: ${undoCommand(finding, endpoints)}`
    case 'rollback': {
      const flags = [...scopeFlags(undo.prefix, exact), '--to', String(undo.to)]
      const command = printedCommand('rollback', [undo.prefix], flags, endpoints)
      return `Several changes were rejected. To return to the settings in use: ${command}`
    }
    case 'impossible':
      return `Cannot undo revision ${undo.revision}: ${messageOf(undo.error)}`
    case 'unreadable':
      return `Cannot read the earlier state: ${messageOf(undo.error)}`
    default:
      return fixedAdvice[undo.kind]
  }
}
