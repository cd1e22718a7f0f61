// The writes of `instances --retry` and `--promote`.

import { rangeOf } from '../../base/encoding/bytes.js'
import { quote } from '../../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'
import { readPages } from '../../client/concurrency/index.js'
import { isAtRevision, type KeyValue, putOp, type RangeRequest } from '../../wire/index.js'
import { isMember, reportFolderOf } from '../fleet/fleets.js'
import { isSameMark, isSameState, markOf, type SettingsState } from '../fleet/instance-report.js'
import { promoted, retried } from '../fleet/reconcile.js'
import { rolloutsFolder } from '../fleet/rollout-keys.js'
import { encodeRecord, type RolloutRecord } from '../fleet/rollout-record.js'
import { type Reports, readReports } from '../fleet/survey.js'
import type { InstancesStore } from './follow-instances.js'

/** How often the records are read, while coordinators keep changing them. */
const maxAttempts = 10
/** For a user who may not read every prefix, `--promote` waits until the fleet has seen a change. */
const maxPolls = 20
const pollMs = 500

export interface Edits {
  /** As they were written. */
  readonly records: readonly RolloutRecord[]
  readonly warnings: readonly string[]
}

/** The record itself if there is nothing to do, or else its replacement, or what prevents that. */
type Edit = (
  record: RolloutRecord,
  revision: number,
  members: Reports['found'],
) => Promise<RolloutRecord | string>

/** Begins the halted and paused trials under a report prefix again, unless their values are replaced. */
export function retryTrials(store: InstancesStore, prefix: string): Promise<Edits> {
  return editRecords(store, prefix, '--retry', async (record, revision) => {
    const triedAt = record.trial?.version.state.revision
    if (triedAt === undefined) return record
    const keys = (await readKeys(store, record, revision)).flatMap((each) => each ?? [])
    const isReplaced = keys.some(({ lease, modRevision }) => lease === 0n && modRevision > triedAt)
    return isReplaced ? record : retried(record, revision + 1)
  })
}

/**
 * Makes the stored values stable for each fleet under a report prefix.
 * @throws before it writes, if a fleet's prefix is empty or its contents are unknown
 */
export async function promoteStored(
  store: InstancesStore,
  clock: Clock,
  prefix: string,
): Promise<Edits> {
  for (let poll = 0; ; poll++) {
    let isUnreported = false
    try {
      return await editRecords(store, prefix, '--promote', async (record, revision, members) => {
        const marks = (await readKeys(store, record, revision)).map((keys) => keys && markOf(keys))
        // Marks from different states could name values that never existed together.
        const state = marks.every((mark) => mark !== undefined)
          ? { revision, marks }
          : newestState(record, members)
        if (marks.every((mark, at) => !mark || isSameMark(mark, state.marks[at])))
          return withStable(record, state, revision + 1)
        isUnreported = true
        const hidden = record.prefixes.filter((_, at) => marks[at] === undefined)
        return `no instance has reported the stored values yet; try again once no trial is running, or as a user with read access to ${hidden.map(quote).join(', ')}`
      })
    } catch (error) {
      if (!isUnreported || poll === maxPolls) throw error
      await pause(clock, pollMs, undefined)
    }
  }
}

function newestState({ stable, trial }: RolloutRecord, members: Reports['found']): SettingsState {
  // A revision that the cluster had not reached yet is from before a restore.
  const reported = members.flatMap(({ report: { running, rejected }, writtenAt }) =>
    [running, rejected].flatMap((each) => (each && each.revision < writtenAt ? each : [])),
  )
  return [stable.state, trial?.version.state ?? [], reported]
    .flat()
    .reduce((a, b) => (b.revision > a.revision ? b : a))
}

function withStable(
  record: RolloutRecord,
  state: SettingsState,
  nextId: number,
): RolloutRecord | string {
  const { prefixes, stable, trial } = record
  // A version keeps its ID, by which the instances say that they run it.
  const known = [trial?.version, stable].find((each) => isSameState(state, each?.state))
  const version = known ?? { id: nextId, state }
  const emptied = prefixes.find(
    (_, at) => version.state.marks[at]?.keys === 0 && stable.state.marks[at]?.keys !== 0,
  )
  if (emptied !== undefined) return `${quote(emptied)} has no keys; write the settings first`
  return version === stable && !trial ? record : promoted(record, version)
}

/** Returns the keys of each prefix without their values, or undefined for one that may not be read. */
function readKeys(
  store: InstancesStore,
  { prefixes }: RolloutRecord,
  revision: number,
): Promise<(KeyValue[] | undefined)[]> {
  const read = (prefix: string) =>
    readAll(store, prefix, { revision, keysOnly: true }).then(
      ({ kvs }) => kvs,
      (error: unknown) => (hasCode(error, 'permission-denied') ? undefined : Promise.reject(error)),
    )
  return Promise.all(prefixes.map(read))
}

async function editRecords(
  store: InstancesStore,
  prefix: string,
  flag: string,
  edit: Edit,
): Promise<Edits> {
  const written = new Map<string, RolloutRecord>()
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const { kvs, revision } = await readAll(store, prefix)
    const reports = readReports(
      kvs.map(({ key, value, modRevision, lease }) => ({
        key,
        value,
        modRevision,
        isLeased: lease !== 0n,
      })),
    )
    const { writes, warnings } = await planEdits(reports, revision, flag, edit)
    for (const { key, record, writtenAt } of writes.filter((each) => !written.has(each.key))) {
      const put = { key: Buffer.from(key), value: Buffer.from(encodeRecord(record)) }
      const { succeeded } = await store
        .txn({ compare: [isAtRevision(put.key, writtenAt)], success: [putOp(put)] })
        .catch((error: unknown) => explainDenial(error, key, flag))
      if (succeeded) written.set(key, record)
    }
    if (writes.every(({ key }) => written.has(key))) {
      return { records: [...written.values()], warnings }
    }
  }
  throw new Error(`the rollouts under ${quote(prefix)} keep changing; run the command again`)
}

async function planEdits(
  { records, found }: Reports,
  revision: number,
  flag: string,
  edit: Edit,
): Promise<{ readonly writes: Reports['records']; readonly warnings: string[] }> {
  const writes: Reports['records'][number][] = []
  const problems: string[] = []
  for (const stored of records) {
    const members = found.filter((each) => isMember(each, stored))
    const record = await edit(stored.record, revision, members)
    if (typeof record !== 'string') {
      if (record !== stored.record) writes.push({ ...stored, record })
      continue
    }
    const problem = `${flag} cannot change the fleet under ${quote(reportFolderOf(stored.key))}: ${record}`
    problems.push(problem)
    // A record whose fleet is gone must not stand in the way of the others.
    if (members.length > 0 || problems.length === records.length) throw new Error(problem)
  }
  return { writes, warnings: problems }
}

async function readAll(
  store: InstancesStore,
  prefix: string,
  options: Partial<RangeRequest> = {},
): Promise<{ readonly kvs: KeyValue[]; readonly revision: number }> {
  const pages: (readonly KeyValue[])[] = []
  let revision: number | undefined
  for await (const page of readPages(
    (each) => store.range({ ...each, ...options }),
    rangeOf(prefix),
  )) {
    pages.push(page.kvs)
    revision ??= page.revision
  }
  return { kvs: pages.flat(), revision: revision ?? 0 }
}

function explainDenial(error: unknown, key: string, flag: string): never {
  if (!hasCode(error, 'permission-denied')) throw error
  const folder = quote(rolloutsFolder(reportFolderOf(key)))
  const message = `permission denied: ${flag} requires write access to ${folder}`
  throw new MetastoreError(error.code, message, { cause: error })
}
