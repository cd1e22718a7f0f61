// Turns the diagnosis of a rejection into an undo, which is checked against the undo's own plan.
// It only reads.

import { hasCode } from '../../base/errors/errors.js'
import { readPages } from '../../client/concurrency/index.js'
import { findSkipped } from '../../client/find-skipped.js'
import { entryOf } from '../../client/stored-entries.js'
import { readUndoPlan } from '../../client/undo-reading.js'
import { UndoError, type UndoPlan } from '../../transfer/index.js'
import { type Diagnosis, diagnose } from '../fleet/diagnosis.js'
import type { Rejected } from '../fleet/rejections.js'
import type { PastEntry, ReadPast } from '../fleet/settings-changes.js'
import { type InstancesStore, rangeOfScope } from './follow-instances.js'

export interface PlannedUndo {
  readonly kind: 'planned'
  readonly revision: number
  readonly plan: UndoPlan
}

/** The undo of one revision, or why there is none. */
export type Undo =
  | PlannedUndo
  /** Several changes were rejected, and a rollback returns to the settings in use. */
  | { readonly kind: 'rollback'; readonly prefix: string; readonly to: number }
  /** The planner or the server rules out the undo. */
  | { readonly kind: 'impossible'; readonly revision: number; readonly error: unknown }
  | { readonly kind: 'unreadable'; readonly error: unknown }
  /** An undo skips the key. */
  | { readonly kind: 'leased' | 'record' | 'offsets' }
  /** The rejected values are the stable ones. */
  | { readonly kind: 'stable' }
  /** Any of the diagnosis's suspects may be the bad change. */
  | { readonly kind: 'uncertain' }
  /** The change is in a prefix that the user may not read. */
  | { readonly kind: 'hidden' }
  | { readonly kind: 'no-history' }
  /** The server has no undo, as with etcd. */
  | { readonly kind: 'unsupported' }

export interface Finding extends Rejected {
  readonly diagnosis?: Diagnosis
  readonly undo?: Undo
}

/**
 * Never offers to write a single key, which could put the rest of a rejected change into use.
 * @param revision that of the survey
 */
export async function findUndo(
  store: InstancesStore,
  rejected: Rejected,
  revision: number,
): Promise<Finding> {
  try {
    const diagnosis = await diagnose(rejected, revision, pastOf(store))
    return { ...rejected, diagnosis, undo: await undoOf(store, diagnosis) }
  } catch (error) {
    return { ...rejected, undo: { kind: 'unreadable', error } }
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

async function undoOf(store: InstancesStore, { culprit, goodAt }: Diagnosis): Promise<Undo> {
  switch (culprit.kind) {
    case 'unknown':
      return { kind: 'no-history' }
    case 'none':
      return { kind: 'stable' }
    case 'leased':
    case 'record':
    case 'offsets':
      return { kind: culprit.kind }
    case 'candidates':
      return { kind: 'uncertain' }
    case 'denied': {
      // The server says what is missing. If it allows the undo, the revision is somebody else's write.
      const undo = await planFor(store, culprit.revision)
      return undo.kind === 'planned' ? { kind: 'hidden' } : undo
    }
    case 'revision':
      return planFor(store, culprit.revision)
    case 'prefix':
      return { kind: 'rollback', prefix: culprit.prefix, to: goodAt }
  }
}

async function planFor(store: InstancesStore, revision: number): Promise<Undo> {
  try {
    return { kind: 'planned', revision, plan: await readUndoPlan(store, revision) }
  } catch (error) {
    if (hasCode(error, 'compacted', 'future-revision')) return { kind: 'no-history' }
    if (hasCode(error, 'unimplemented')) return { kind: 'unsupported' }
    if (!rulesOutUndo(error)) return { kind: 'unreadable', error }
    return { kind: 'impossible', revision, error }
  }
}

function rulesOutUndo(error: unknown): boolean {
  return error instanceof UndoError || hasCode(error, 'permission-denied', 'rollback-too-large')
}
