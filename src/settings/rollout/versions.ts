import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { Mutex } from '../../base/async/mutex.js'
import { toByteString } from '../../base/encoding/bytes.js'
import { isSameState, stateOf } from '../fleet/instance-report.js'
import type { StoredValues } from '../fleet/reconcile.js'
import type { RolloutRecord, Version } from '../fleet/rollout-record.js'
import { changeRevisionOf, hasShrunkSince } from '../source/change-revision.js'
import { hasSameContents, type PrefixSnapshot } from '../source/prefix-snapshot.js'
import type { FleetKeys, RecordReading } from './fleet-keys.js'

/** Keys, and what a program gets for them. */
export interface Choice<Values> {
  readonly snapshot: PrefixSnapshot
  readonly values: Values
}

/** A version as this instance knows it. */
export type Known<Values> =
  | ({ readonly kind: 'usable' } & Choice<Values>)
  /** It fails the instance's schema. */
  | { readonly kind: 'invalid'; readonly snapshot: PrefixSnapshot }
  /** It is compacted, and the instance has no copy. */
  | { readonly kind: 'lost'; readonly snapshot?: undefined }

/** A record, with the values that it names. */
export interface RecordView<Values> {
  readonly record: RolloutRecord
  readonly stable: Known<Values>
  readonly trial: Known<Values> | undefined
}

export interface VersionsOptions<Values> {
  readonly keys: FleetKeys
  /** The snapshots that need no read. */
  atHand(): readonly (PrefixSnapshot | undefined)[]
  /** Resolves with undefined if the snapshot is unusable. */
  valuesOf(snapshot: PrefixSnapshot): Promise<Values | undefined>
}

/** Finds the values of a record's versions, and keeps them for as long as the record names them. */
export class Versions<Values> {
  readonly #options: VersionsOptions<Values>
  readonly #lookups = new Mutex()
  #known: readonly { readonly version: Version; readonly known: Known<Values> }[] = []

  constructor(options: VersionsOptions<Values>) {
    this.#options = options
  }

  /** Returns undefined if there is no record. */
  viewOf(
    { record, revision }: RecordReading,
    signal: CancelSignal,
  ): Promise<RecordView<Values> | undefined> {
    return this.#lookups.run(async () => {
      if (record === undefined) return undefined
      const lookUp = async (version: Version) => {
        return { version, known: await this.#lookUp(version, record.stable, revision, signal) }
      }
      const stable = await lookUp(record.stable)
      const trial = record.trial && (await lookUp(record.trial.version))
      this.#known = trial ? [stable, trial] : [stable]
      return { record, stable: stable.known, trial: trial?.known }
    })
  }

  async #lookUp(
    { id, state }: Version,
    stable: Version,
    now: number,
    signal: CancelSignal,
  ): Promise<Known<Values>> {
    const { keys, atHand, valuesOf } = this.#options
    const same = this.#known.find(({ version }) => isSameState(state, version.state))?.known
    if (same?.snapshot) return same
    let snapshot =
      atHand().find((each) => each && isSameState(state, stateOf(each))) ??
      (same ? undefined : await keys.readState(state, now, signal))
    const before = this.#known.find(({ version }) => version.id === id)?.known
    if (snapshot === undefined) return before ?? { kind: 'lost' }
    if (
      hasShrunkSince(changeRevisionOf(snapshot), stateOf(snapshot), stable.state) &&
      id !== stable.id
    )
      snapshot = await keys.dated(snapshot, stable.state, signal)
    if (before?.snapshot && hasSameContents(before.snapshot, snapshot))
      return { ...before, snapshot }
    const values = await valuesOf(snapshot)
    return values === undefined
      ? { kind: 'invalid', snapshot }
      : { kind: 'usable', snapshot, values }
  }
}

export function choiceOf<Values>(known: Known<Values> | undefined): Choice<Values> | undefined {
  return known?.kind === 'usable' ? known : undefined
}

export function compareStored(stored: PrefixSnapshot, view: RecordView<unknown>): StoredValues {
  const state = stateOf(stored)
  const versions = [
    { version: view.record.stable, snapshot: view.stable.snapshot },
    { version: view.record.trial?.version, snapshot: view.trial?.snapshot },
  ]
  const sameAs = versions.flatMap(({ version, snapshot }) => {
    const isSame = snapshot ? hasSameContents(stored, snapshot) : isSameState(state, version?.state)
    return version && isSame ? version.id : []
  })
  // A cached snapshot does not say which keys are leased, so the stored keys do.
  const entries = stored.layers.flat()
  const leased = new Set(
    entries.flatMap(({ key, isLeased }) => (isLeased ? toByteString(key) : [])),
  )
  const unleased = (snapshot: PrefixSnapshot): PrefixSnapshot => ({
    ...snapshot,
    layers: snapshot.layers.map((layer) =>
      layer.filter(({ key, isLeased }) => !(isLeased ?? leased.has(toByteString(key)))),
    ),
  })
  const alike = versions.flatMap(({ version, snapshot }) =>
    version && snapshot && hasSameContents(unleased(stored), unleased(snapshot)) ? version.id : [],
  )
  const { stable, trial } = view
  const undoesPart =
    stable.snapshot !== undefined &&
    trial?.snapshot !== undefined &&
    revertsAKey(unleased(stable.snapshot), unleased(trial.snapshot), unleased(stored))
  return { state, sameAs, alike, undoesPart }
}

function revertsAKey(
  stable: PrefixSnapshot,
  tried: PrefixSnapshot,
  stored: PrefixSnapshot,
): boolean {
  const changed = changedKeys(stable, tried)
  return !changed.isSubsetOf(changedKeys(stable, stored))
}

function changedKeys(from: PrefixSnapshot, to: PrefixSnapshot): Set<string> {
  const valuesOf = ({ layers }: PrefixSnapshot) =>
    new Map(layers.flat().map(({ key, value }) => [toByteString(key), value]))
  const before = valuesOf(from)
  const after = valuesOf(to)
  const changed = new Set(before.keys()).difference(after)
  for (const [key, value] of after) if (!before.get(key)?.equals(value)) changed.add(key)
  return changed
}
