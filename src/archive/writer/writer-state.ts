import { invariant } from '../../base/errors/errors.js'
import type { RunWriter } from './run-writer.js'

/** One uninterrupted stretch of writing. */
export interface Tenure {
  readonly timeline: string
  readonly run: RunWriter
  /** Whether the period has a base, without which its segments cannot be restored. */
  hasBase: boolean
  /** Whether this writer began the timeline, and has not listed it since. */
  isNew: boolean
  /** Where the archive ended during a pause in writes, until it has been checked for other writers. */
  pausedIndex?: number | undefined
  /** The same at the last check. A copy with unarchived writes begins its run before the pause. */
  lookedIndex?: number
  /** The ancestry that this writer has last stored. */
  ancestryText?: string
  /** The newest file that this member had stored at the last check. Default: the run's manifest. */
  probeKey?: string | undefined
  runCheckAtMs: number
  baseCheckAtMs: number
}

/** This member's log does not reach back to the archive's end. */
interface Outrun {
  readonly name: 'outrun' | 'waiting' | 'leaving-gap'
  readonly endIndex: number
}

/** Where a member stands with the archive, whatever its role. The README describes each state. */
export type WriterState =
  { readonly name: 'detached' } | { readonly name: 'attached'; readonly tenure: Tenure } | Outrun

const successors: Record<WriterState['name'], readonly WriterState['name'][]> = {
  detached: ['attached', 'waiting', 'outrun'],
  attached: ['detached'],
  waiting: ['outrun', 'leaving-gap'],
  outrun: ['attached', 'waiting', 'outrun', 'leaving-gap', 'detached'],
  'leaving-gap': ['attached', 'outrun'],
}

export function isOutrun(state: WriterState): state is Outrun {
  return 'endIndex' in state
}

/** Returns `to`. @throws MetastoreError `invariant-violated` if it cannot follow `from` */
export function transition(from: WriterState, to: WriterState): WriterState {
  const isAllowed = successors[from.name].includes(to.name)
  invariant(isAllowed, `the archive writer cannot go from ${from.name} to ${to.name}`)
  return to
}
