import { shown } from '../base/bytes.js'
import { formatCount, formatCounted } from '../base/format.js'
import type { KeyDiff } from '../diff/diff-view.js'
import type { Rollback, RollbackOutcome, RollbackPreview } from './rollback-store.js'

export const rollbackWords = {
  impossible: 'Cannot roll back',
  running: 'Rolling back…',
  failed: 'Rollback failed',
}

export function describePreview({ scope: { name }, target, changes }: RollbackPreview): string {
  const title = `${name === '' ? 'All keys' : shown(name)} back to revision ${formatCount(target)}`
  if (changes.length === 0) return `${title}: nothing to roll back.`
  return `${title}: ${describeCounts(changes)}`
}

export function describeCounts(changes: readonly KeyDiff[]): string {
  const added = changes.filter(({ before }) => before === undefined).length
  const deleted = countDeleted(changes)
  const changed = changes.length - added - deleted
  return `${formatCount(added)} to add · ${formatCount(changed)} to change · ${formatCount(deleted)} to delete`
}

export function describeRisks({ scope, deletesAll }: RollbackPreview): string[] {
  const deletion = scope.isKey
    ? 'the key did not exist then, so this rollback deletes it'
    : 'there were no keys here then, so this rollback deletes the whole folder'
  return deletesAll ? [`Warning: ${deletion}. The time may be before the first write.`] : []
}

/** The label of the button that makes `changes`. */
export function describeAction(changes: readonly KeyDiff[], verb = 'Roll back'): string {
  if (changes.length === 0) return verb
  const deleted = countDeleted(changes)
  if (deleted === changes.length) return `Delete ${formatCounted(deleted, 'key')}`
  const written = `${verb} ${formatCounted(changes.length - deleted, 'key')}`
  return deleted === 0 ? written : `${written} and delete ${formatCount(deleted)}`
}

export function describeOutcome({ target }: Rollback, outcome: RollbackOutcome): string {
  const { changed, skipped, skippedRecords } = outcome
  if (changed === 0) return 'Nothing is left to roll back.'
  const done = `Rolled back ${formatCounted(changed, 'key')} to revision ${formatCount(target)}.`
  const kinds = [
    skipped > skippedRecords &&
      formatCounted(skipped - skippedRecords, 'leased or consumer offset key'),
    skippedRecords > 0 && formatCounted(skippedRecords, 'rollout state key'),
  ].filter((text) => text !== false)
  return skipped === 0 ? done : `${done} Skipped ${kinds.join(' and ')}.`
}

export function countDeleted(changes: readonly KeyDiff[]): number {
  return changes.filter(({ after }) => after === undefined).length
}
