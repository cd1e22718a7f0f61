// The rules of src/extras/recovery/README.md, in terms of keys. None compares log positions or ancestry.

import { hasCode, MetastoreError } from '../../../src/base/errors/errors.js'
import type { RecoveryRequest } from '../../../src/extras/recovery/recover/recover.js'
import { expectAccess, opensNoDoor } from './access.js'
import { writtenRange } from './backup.js'
import type { Group, Ledger } from './ledger.js'
import type { CommandResult, Site } from './site.js'

type Report = (kind: string, detail: string) => void
type Run = CommandResult & { readonly name: string; readonly request: RecoveryRequest }

export interface Evidence {
  readonly site: Site
  /** Its disks are still as they were before the step. */
  readonly ledger: Ledger
  readonly groups: readonly Group[]
  readonly report: Report
}

interface Rule {
  readonly number: number
  /** `suspect` reports what is a violation only if it lasts. */
  afterStep?(evidence: Evidence, suspect: Report): void | Promise<void>
  afterRun?(evidence: Evidence, run: Run): void | Promise<void>
}

/** The operator checks the rest of rule 6. */
export const rules: readonly Rule[] = [
  { number: 1, afterStep: keepsWrites },
  { number: 1, afterStep: keepsAcknowledged },
  { number: 2, afterRun: keepsLocalData },
  { number: 3, afterStep: stopsReplaced },
  { number: 3, afterStep: servesUnlessReplaced },
  { number: 4, afterStep: raisesRevision },
  { number: 5, afterStep: reportsIncomplete },
  { number: 6, afterStep: servesNamedSource, afterRun: obeysSource },
  { number: 6, afterStep: neverCrashes },
  { number: 6, afterStep: dropsLaterWrites, afterRun: findsMoment },
  { number: 7, afterStep: opensNoDoor, afterRun: expectAccess },
]

function keepsWrites({ ledger, groups, report }: Evidence): void {
  for (const group of groups) {
    for (const name of group.names) {
      const { keys, isWaived } = ledger.disks.get(name)
      const lost = ledger
        .dropped(isWaived ? [] : keys, group)
        .filter((key) => !ledger.looksUncommitted(name, key, group))
      if (lost.length > 0) report('a member drops its writes unasked', `${name} had ${lost}`)
    }
    for (const [place, keys] of (group.isNew && group.era.recovery?.findable) || []) {
      const lost = ledger.dropped(keys, group)
      if (lost.length > 0) report('a recovery ignores a copy', `${place} had ${lost}`)
    }
  }
}

/** Raft's own promise, which holds until a voter returns on an old disk. Then it holds for what the backup has. */
function keepsAcknowledged({ site, ledger, groups, report }: Evidence): void {
  for (const { era, keys, names } of groups) {
    const lost = [...ledger.writes].flatMap(([key, write]) =>
      write.era === era && !keys.includes(key) && !ledger.mayRetract(key) ? key : [],
    )
    if (lost.length > 0) report('a cluster loses acknowledged writes', `${names} lack ${lost}`)
  }
  if (ledger.retracted.size > 0) return
  // Either writes are lost after all, or a member has taken another cluster for its own.
  for (const name of site.names) {
    const { port } = site.machine(name)
    const findings = port?.isOpen ? port.services.statuses.own().problems.findings : []
    if (findings.some(({ id }) => id === 'writes-lost'))
      report('a member finds that its leader lacks committed writes', name)
  }
}

async function keepsLocalData({ site, ledger, report }: Evidence, run: Run): Promise<void> {
  const { name, plan } = run
  const { keys, prepared } = ledger.disks.get(name)
  const hasCluster = site.names.some((each) => site.store(each) && site.reaches(name, each))
  const lacksReplacement = plan === undefined || (plan.action === 'join' && !hasCluster)
  if (!lacksReplacement || !prepared || keys.length === 0) return
  // Even a dry run may finish what was interrupted, so it gets a copy.
  const copy = site.addMachine('offline', site.machine(name).disk)
  const request = { from: 'local', isDryRun: true } as const
  const { facts, error } = await site.complete(site.recoverOn(copy, site.flagsOf(name), request))
  if (facts?.local.kind !== 'data')
    report('--from local no longer works', `${name}: ${error?.message ?? facts.local.kind}`)
}

function stopsReplaced({ site, ledger, groups, report }: Evidence, suspect: Report): void {
  for (const { names, era } of groups) {
    for (const later of ledger.eras) {
      if (!later.recovery || !later.ancestors?.includes(era)) continue
      const { losses, access } = site.backup
      if (later.recovery.published === losses && access !== 'unreachable') {
        const knownMs = Math.max(later.beganMs, site.changedMs)
        const booted = names.filter((name) => site.launches.get(name).atMs > knownMs)
        if (booted.length > 0) report('a replaced member starts despite the backup', `${booted}`)
        else suspect('a replaced member keeps serving despite the backup', `${names}`)
      }
      const peers = groups.flatMap((group) => (group.era === later ? group.names : []))
      if (peers.some((peer) => !site.hasMoved(peer) && site.reaches(peer, names[0])))
        suspect('a replaced member serves beside its successor', `${names} and ${peers}`)
    }
  }
}

function servesUnlessReplaced({ site, ledger, groups }: Evidence, suspect: Report): void {
  const latest = ledger.eras.at(-1)
  const lastWriteMs = [...ledger.writes.values()].at(-1)?.atMs
  if (groups.length > 0 || ledger.recoveringMs >= lastWriteMs) return
  // Empty members that began a cluster of their own may be stopped by those with data.
  if (ledger.eras.length > 1 && !latest.recovery && !latest.procedure) return
  // Of two seeds that started at once, the one that opened first may have the later fork, which stops the other.
  if (ledger.eras.some((era) => era !== latest && ledger.areSimultaneous(era, latest))) return
  const intact = [...ledger.disks].filter(
    ([name, { era, isOld, prepared, id, voters, mayBeRemoved }]) => {
      const { process, failure, disk } = site.machine(name)
      const isSound = !isOld && !prepared && !site.hasMoved(name) && disk.capacityBytes === Infinity
      const isStarted = process || (failure && !/ENOSPC|space/.test(failure.message))
      if (mayBeRemoved && failure) return false
      return isSound && isStarted && era === latest && voters?.includes(id)
    },
  )
  for (const [name] of intact) {
    const side = intact.map(([each]) => each).filter((each) => site.reaches(name, each))
    if (2 * side.length > site.names.length)
      suspect('an intact quorum does not serve', `${side}: ${site.adviceOf(name)}`)
  }
}

async function raisesRevision({ site, ledger, groups, report }: Evidence): Promise<void> {
  for (const { era, written, keys, names, isNew } of groups) {
    if (!era.recovery && era.procedure !== 'restore') continue
    const traceless = era.recovery?.traceless ?? ledger.eras.filter(({ isErased }) => isErased)
    const revisions = written.map((key) => ledger.writes.get(key).revision)
    const absent = [...ledger.writes].filter(
      ([key, write]) =>
        write.era !== era &&
        !keys.includes(key) &&
        !traceless.includes(write.era) &&
        !ledger.areSimultaneous(era, write.era),
    )
    for (const [key, { revision }] of absent)
      if (revisions.includes(revision)) report('a revision is reused', `${revision} was ${key}`)
    const lost = absent.findLast(([, write]) => write.era === era.ancestors.at(-1))?.[1]
    if (!isNew || !lost) continue
    if (revisions[0] <= lost.revision)
      report('the revision goes back', `from ${lost.revision} to ${revisions[0]}`)
    // A quorum of old disks has reused this revision before the recovery, and left no trace of that.
    const kept = keys.flatMap((key) =>
      written.includes(key) ? [] : (ledger.writes.get(key) ?? []),
    )
    const wentBack = kept.some((each) => each.era === lost.era && each.atMs > lost.atMs)
    // The write that reused it may be one of topic metadata.
    if (wentBack && era.recovery?.sourceRevision >= lost.revision) continue
    if (kept.some(({ revision }) => revision >= lost.revision)) continue
    let isCanceled = false
    const stream = site.store(names[0])?.watch({
      send: ({ canceled }) => {
        isCanceled ||= canceled
        return true
      },
    })
    stream?.create({ ...writtenRange, startRevision: lost.revision + 1 })
    await site.wait(500, () => isCanceled)
    if (!isCanceled && site.store(names[0]))
      report('a watch resumes from a lost revision', `${lost.revision}`)
    stream?.close()
  }
}

async function reportsIncomplete({ site, ledger, groups, report }: Evidence): Promise<void> {
  for (const group of groups) {
    const { era, names } = group
    const isShort = async () => (await site.voters(names[0])).length < ledger.sizeOf(group)
    if (
      era.recovery &&
      (await isShort()) &&
      (await site.findings(names[0]))?.length === 0 &&
      (await isShort())
    )
      report('the status passes too early', `only ${names} serve`)
  }
}

function servesNamedSource({ groups, report }: Evidence): void {
  for (const { era, keys, isNew } of groups) {
    const lost = era.recovery?.promised?.filter((key) => !keys.includes(key)) ?? []
    if (isNew && lost.length > 0) report('the named source is not served', `it had ${lost}`)
  }
}

function obeysSource({ ledger, report }: Evidence, { name, request, plan, error }: Run): void {
  if (error && isCrash(error)) report('recover crashes', `${error.stack}`)
  const from = request.to ? 'backup' : request.from
  if (!from || !plan) return
  const taken = plan.action === 'seed' ? plan.source : plan.action === 'join' ? 'cluster' : from
  const { keys, prepared } = ledger.disks.get(name)
  if (taken !== from || (plan.action === 'nothing' && !prepared && keys.length > 0))
    report('a named source is ignored', `${name}, ${from}: ${plan.reason}`)
}

function findsMoment(
  { site: { backup, cluster }, ledger, report }: Evidence,
  { request, error }: Run,
): void {
  const chosen = ledger.momentOf(request.to)
  if (!chosen || !hasCode(error, 'time-not-recorded')) return
  // An archive begins with a snapshot, and faults and retention can remove the earlier ones.
  // An earlier cluster's snapshots lack what the moment's cluster has written, so they do not cover it.
  const sinceMs = ledger.eras.findLast(({ beganMs }) => beganMs <= chosen.atMs)?.beganMs ?? 0
  const isCovered = backup.names.some((name) => {
    const storedMs = cluster.bucket.storedMs.get(name)
    return name.endsWith('.base') && sinceMs <= storedMs && storedMs < chosen.atMs
  })
  if (isCovered && backup.losses === 0 && !backup.hadGap)
    report('a moment that the backup covers is rejected', error.message)
}

function dropsLaterWrites({ ledger, groups, report }: Evidence): void {
  for (const { era, keys } of groups) {
    const untilMs = era.recovery?.untilMs
    if (!ledger.moments.some(({ atMs }) => atMs === untilMs)) continue
    const later = keys.filter((key) => {
      const atMs = ledger.writes.get(key)?.atMs
      return atMs > untilMs && atMs < era.beganMs
    })
    if (later.length > 0) report('a write from after the chosen moment returns', `${later}`)
  }
}

function neverCrashes({ site, report }: Evidence): void {
  for (const name of site.names) {
    const { failure } = site.machine(name)
    if (failure && isCrash(failure)) report('a member crashes', `${name}: ${failure.stack}`)
  }
}

function isCrash(error: Error): boolean {
  if (error instanceof MetastoreError) return hasCode(error, 'invariant-violated')
  return !error.message.startsWith('ENOSPC')
}
