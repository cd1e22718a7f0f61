// Turns the diagnosis of a rejection into a command, which is checked against the undo's own plan.
// It only reads.

import { hasCode, messageOf } from '../../../base/errors/errors.js'
import { findSkipped } from '../../../client/find-skipped.js'
import { readPages } from '../../../client/index.js'
import { entryOf } from '../../../client/stored-entries.js'
import { readUndoPlan } from '../../../client/undo-reading.js'
import { type InstancesStore, rangeOfScope } from '../../../settings/deploy/follow-instances.js'
import { type Diagnosis, diagnose } from '../../../settings/fleet/diagnosis.js'
import type { Rejected } from '../../../settings/fleet/rejections.js'
import type { PastEntry, ReadPast } from '../../../settings/fleet/settings-changes.js'
import { UndoError, type UndoPlan } from '../../../transfer/index.js'
import { printedCommand, scopeFlags } from '../../output/printed-command.js'

export interface UndoCommand {
  /** A command line for a shell. */
  readonly command: string
  readonly revision: number
  readonly plan: UndoPlan
}

/** A command, or else what to do instead. */
export type Undo = UndoCommand | { readonly advice: string }

export interface Finding extends Rejected {
  readonly diagnosis?: Diagnosis
  readonly undo?: Undo
}

export interface UndoOptions {
  readonly store: InstancesStore
  /** That of the survey. */
  readonly revision: number
  readonly endpoints: string | undefined
}

const uncertainAdvice = {
  advice: 'It is uncertain which change is at fault. Undo the bad one among these:',
}
const stableAdvice = {
  advice: "These are the stable values, so there is no change to undo; check the program's log.",
}
const hiddenAdvice = {
  advice:
    'The change is in a prefix that you may not read; ask a user who may to run this command.',
}
const noHistory = {
  advice: 'No earlier valid state is available to return to; write valid settings instead.',
}
const leasedAdvice = {
  advice: 'The key belongs to a lease, which an undo skips; correct the client that writes it.',
}
const offsetsAdvice = {
  advice: "The key holds a consumer's offsets, which an undo skips; make the schema ignore it.",
}
const recordAdvice = {
  advice: 'The key holds rollout state, which an undo skips; make the schema ignore it.',
}
const importAdvice = {
  advice: 'This server has no undo; revert the change in your settings file and import it again.',
}

/** Never offers to write a single key, which could put the rest of a rejected change into use. */
export async function findUndo(rejected: Rejected, options: UndoOptions): Promise<Finding> {
  try {
    const diagnosis = await diagnose(rejected, options.revision, pastOf(options.store))
    return { ...rejected, diagnosis, undo: await undoOf(rejected, diagnosis, options) }
  } catch (error) {
    return { ...rejected, undo: unreadableAdvice(error) }
  }
}

export function pastOf(store: InstancesStore): ReadPast {
  const read: ReadPast = async (scope, revision) => {
    const entries: PastEntry[][] = []
    try {
      const pages = readPages((request) => store.range(request), rangeOfScope(scope), { revision })
      for await (const { kvs } of pages) entries.push(kvs.map(entryOf))
      return entries.flat()
    } catch (error) {
      if (hasCode(error, 'permission-denied')) return 'denied'
      if (hasCode(error, 'compacted', 'future-revision')) return 'compacted'
      throw error
    }
  }
  read.findSkipped = (scope, revision) => findSkipped(store, rangeOfScope(scope).key, revision)
  return read
}

async function undoOf(
  { exact }: Rejected,
  { culprit, goodAt }: Diagnosis,
  options: UndoOptions,
): Promise<Undo> {
  switch (culprit.kind) {
    case 'unknown':
      return noHistory
    case 'none':
      return stableAdvice
    case 'leased':
      return leasedAdvice
    case 'record':
      return recordAdvice
    case 'offsets':
      return offsetsAdvice
    case 'candidates':
      return uncertainAdvice
    case 'denied':
      return deniedAdvice(culprit.revision, options)
    case 'revision':
      return commandFor(culprit.revision, options)
    case 'prefix': {
      const flags = [...scopeFlags(culprit.prefix, exact), '--to', String(goodAt)]
      const command = printedCommand('rollback', [culprit.prefix], flags, options.endpoints)
      return {
        advice: `Several changes were rejected. To return to the settings in use: ${command}`,
      }
    }
  }
}

async function commandFor(revision: number, { store, endpoints }: UndoOptions): Promise<Undo> {
  try {
    const plan = await readUndoPlan(store, revision)
    return { command: printedCommand('undo', [String(revision)], [], endpoints), revision, plan }
  } catch (error) {
    if (hasCode(error, 'compacted', 'future-revision')) return noHistory
    if (hasCode(error, 'unimplemented')) return importAdvice
    if (!rulesOutUndo(error)) return unreadableAdvice(error)
    return { advice: `Cannot undo revision ${revision}: ${messageOf(error)}` }
  }
}

/** The server says what is missing. If it allows the undo, the revision is somebody else's write. */
async function deniedAdvice(revision: number, options: UndoOptions): Promise<Undo> {
  const undo = await commandFor(revision, options)
  return 'advice' in undo ? undo : hiddenAdvice
}

function unreadableAdvice(error: unknown): Undo {
  return { advice: `Cannot read the earlier state: ${messageOf(error)}` }
}

function rulesOutUndo(error: unknown): boolean {
  return error instanceof UndoError || hasCode(error, 'permission-denied', 'rollback-too-large')
}
