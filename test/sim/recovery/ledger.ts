// All that the oracle knows: what clients were told, what each disk held, and what the operator agreed to.

import type { RecoveryRequest } from '../../../src/extras/recovery/recover/recover.js'
import { startDateMs } from '../world/environment.js'
import type { CommandResult, Site } from './site.js'

/** The life of one cluster, from a start on empty disks, a recovery or one of etcd's procedures. */
export interface Era {
  readonly beganMs: number
  /** Set if the operator began it with one of etcd's procedures. */
  readonly procedure?: 'force' | 'restore'
  /** Set if the operator began it with `recover`. */
  readonly recovery?: {
    /** When its first member's process started. */
    readonly launchedMs: number
    /** The writes that its first member could have found, by where they were. */
    readonly findable: ReadonlyMap<string, readonly string[]>
    /** The writes of the source that the operator named. */
    readonly promised: readonly string[] | undefined
    /** The backup's losses so far, if the recovery could write to it. */
    readonly published: number | undefined
    /** The erased eras of which it could find no write either. */
    readonly traceless: readonly Era[]
    /** A time by which the point that the operator has returned to was over. */
    readonly untilMs: number | undefined
    readonly sourceRevision: number | undefined
  }
  /** Whether the backup has no record of its start: it was read-only then, or an earlier copy has replaced it. */
  isErased?: boolean
  /** The eras whose writes it began with, oldest first. Set at its first write. */
  ancestors?: Era[]
}

export interface Write {
  readonly revision: number
  readonly atMs: number
  readonly era: Era
  /** How many voters the cluster was meant to have by then. */
  readonly size: number
}

export interface DiskRecord {
  /** The acknowledged writes that its member last served. */
  readonly keys: readonly string[]
  /** The writes that its member held when it last ran without serving. */
  unserved?: readonly string[]
  era?: Era
  readonly id?: bigint
  readonly voters?: readonly bigint[]
  isOld?: boolean
  /** When its member first stopped after serving these keys. */
  stoppedMs?: number
  /** Whether a request to remove its member has failed, and so may have taken effect. */
  mayBeRemoved?: boolean
  /** Whether the operator has chosen the cluster's data over these keys. */
  isWaived?: boolean
  /** Set once `recover` may have changed the disk. */
  prepared?: {
    promised?: readonly string[]
    hadBackup: boolean
    isIdle?: boolean
    untilMs?: number
    sourceRevision?: number
  }
  /** The backup's losses when `recover` ran here, and could write to it. */
  offered?: number
}

/** Members that have just acknowledged a write each, and serve each other's. */
export interface Group {
  readonly names: readonly string[]
  readonly keys: readonly string[]
  readonly written: readonly string[]
  readonly era: Era
  readonly isNew: boolean
}

/** A member may act on what it found this long ago. */
const noticeMs = 1000
/** A writer compares its timeline's end every minute, and then needs a base and a look at the record. */
const forkNoticeMs = 70_000

/** A member stores its commit index with its rows, at most this long after a write. */
export const commitLagMs = 5000

export class Ledger {
  readonly writes = new Map<string, Write>()
  readonly disks = new Map<string, DiskRecord>()
  readonly eras: Era[] = []
  /** The times at which no client had a request under way, for `--to TIME`. */
  readonly moments: { readonly atMs: number; readonly keys: readonly string[] }[] = []
  readonly givenUp = new Set<string>()
  /** The writes that each machine served last, even if it has lost its disk since. */
  readonly lastServed = new Map<string, readonly string[]>()
  /** The writes that a voter had served before it returned on an older disk. */
  readonly retracted = new Set<string>()
  /** What the backup held when the first voter returned on an older disk. */
  #archived:
    | {
        readonly keys: readonly string[]
        readonly records: readonly string[]
        readonly atMs: number
      }
    | undefined
  /** The members that the operator is adding, and that have yet to vote. */
  readonly newcomers = new Set<string>()
  /** When a prepared member was last running, and so may have begun a recovery. */
  recoveringMs = -1
  /** When a booted copy of a disk last ran. */
  copyMs = -Infinity
  /** The number of eras when the backup was last copied. */
  savedEras = 0
  readonly #everOffered = new Set<string>()
  readonly #site: Site

  constructor(site: Site) {
    this.#site = site
    for (const name of site.names) this.forget(name)
    site.onOpen = (name) => this.#opened(name)
  }

  forget(name: string): void {
    this.disks.set(name, { keys: [] })
  }

  begin(procedure: Era['procedure']): Era {
    const { nowMs, backup } = this.#site
    this.eras.push({ beganMs: nowMs, procedure, isErased: backup.access !== 'working' })
    return this.eras.at(-1)
  }

  get size(): number {
    return this.#site.names.filter((name) => !this.newcomers.has(name)).length
  }

  /** How many voters a recovered cluster must wait for. Its source may predate a change of members. */
  sizeOf({ keys, era }: Pick<Group, 'keys' | 'era'>): number {
    const writes = [...this.writes]
    const last = writes.findLastIndex(([key, write]) => write.era !== era && keys.includes(key))
    // A member on an old disk goes on with the voters of that time.
    const first = this.retracted.size > 0 ? 0 : Math.max(last, 0)
    return Math.min(this.size, ...writes.slice(first).map(([, { size }]) => size))
  }

  /** Whether a booted copy may have forked the archive too recently for the status to show it. */
  get mayMissFork(): boolean {
    return this.#site.nowMs < this.copyMs + forkNoticeMs
  }

  /** Those of `keys` that were acknowledged, and that the group lacks without consent. */
  dropped(keys: readonly string[], group: Group): string[] {
    return keys.filter(
      (key) => this.writes.has(key) && !group.keys.includes(key) && !this.givenUp.has(key),
    )
  }

  /** Whether two recoveries were starting at once without a backup, so that not even the clock orders them. */
  areSimultaneous(a: Era, b: Era): boolean {
    const isUnrecorded = [a, b].some(({ recovery }) => recovery?.published === undefined)
    const overlaps = (x: Era, y: Era) => !!x.recovery && x.recovery.launchedMs < y.beganMs
    return isUnrecorded && overlaps(a, b) && overlaps(b, a)
  }

  /** Call before a member gets an older disk. */
  async noteOldDisk(): Promise<void> {
    const { backup, nowMs } = this.#site
    const first = this.#archived
    // A cluster that has continued without writes that the backup lacked may have forked it.
    if (first && [...this.writes.values()].some(({ atMs }) => atMs > first.atMs))
      this.#archived = { ...first, keys: [], records: [] }
    if (first || !this.#site.has('backup')) return
    await backup.audit()
    this.#archived = { keys: backup.held, records: backup.restored.records, atMs: nowMs }
  }

  /** Whether an old disk can make a cluster lose this write, because no backup shows it to a starting member. */
  mayRetract(key: string): boolean {
    if (this.retracted.size === 0) return false
    return !this.#archived?.keys.includes(key) || !this.#isBackupConclusive
  }

  /** Whether the backup shows this record to a member that starts on an old disk. */
  showsRecord(record: string): boolean {
    return this.#archived?.records.includes(record) === true && this.#isBackupConclusive
  }

  get #isBackupConclusive(): boolean {
    const site = this.#site
    const { access, faultMs } = site.backup
    const wasReadable = access !== 'unreachable' && site.changedMs <= this.#archived.atMs
    const isUndisputed =
      faultMs === -Infinity && this.copyMs === -Infinity && this.eras.length === 1
    return wasReadable && isUndisputed
  }

  noteStops(): void {
    for (const [name, disk] of this.disks)
      if (!this.#site.machine(name).process) disk.stoppedMs ??= this.#site.nowMs
  }

  /**
   * Whether the disks look as if the write had never reached a quorum: one voter has retracted it, and this
   * one crashed before it stored the commit. Raft must overwrite such an entry. `recover` has no such excuse.
   */
  looksUncommitted(name: string, key: string, group: Group): boolean {
    const { id, stoppedMs = Infinity } = this.disks.get(name)
    const { era, atMs } = this.writes.get(key)
    const isRestart = era === group.era && id === this.#site.store(name)?.getRaftStatus().nodeId
    return isRestart && this.retracted.has(key) && stoppedMs - atMs < commitLagMs
  }

  momentOf(to: RecoveryRequest['to']): Ledger['moments'][number] | undefined {
    return this.moments.find(({ atMs }) => to?.kind === 'time' && to.timeMs === startDateMs + atMs)
  }

  recordRun(name: string, { from, to }: RecoveryRequest, { plan, isDone }: CommandResult): void {
    const site = this.#site
    const disk = this.disks.get(name)
    const hadBackup = site.has('backup') && site.backup.access === 'working'
    // A member that exits because it was replaced leaves an offer too.
    const isReplaced = (each: string) =>
      site.machine(each).failure?.message.includes('a recovery has replaced member')
    for (const each of hadBackup ? [name, ...site.names.filter(isReplaced)] : [])
      for (const key of this.disks.get(each).keys) this.#everOffered.add(key)
    if (hadBackup && plan && plan.action !== 'reject') disk.offered = site.backup.losses
    // A run that failed or was killed may have taken effect.
    if (plan && !isDone) return
    disk.prepared = { hadBackup: hadBackup && isDone === true, isIdle: !site.hasOpenRecord(name) }
    if (plan?.action === 'seed') disk.prepared.sourceRevision = plan.position.revision
    if (from === 'cluster') disk.isWaived = true
    if (from === 'cluster' || (!from && !to)) return
    const moment = this.momentOf(to)
    const revisions = moment?.keys.map((key) => this.writes.get(key).revision)
    const last = to?.kind === 'revision' ? to.revision : Math.max(...(revisions ?? [Infinity]))
    const source = (from === 'local' ? disk.keys : site.backup.held).filter(
      (key) => this.writes.get(key)?.revision <= last,
    )
    if (isDone)
      disk.prepared.untilMs =
        moment?.atMs ??
        [...this.writes.values()].find(({ revision }) => revision === last + 1)?.atMs
    // After an empty start, the only timeline that has this revision may be the earlier cluster's.
    const isAmbiguous = [...this.writes].some(
      ([key, { revision }]) => revision === last && !source.includes(key),
    )
    const isKnown = from === 'local' ? !disk.isWaived : hadBackup && !isAmbiguous
    if (isDone && isKnown) disk.prepared.promised = source
    const unserved = (each: string) => (each !== name && this.disks.get(each).unserved) || []
    const seen = site.names
      .filter((each) => each === name || (site.reaches(name, each) && site.machine(each).process))
      .flatMap((each) => [...this.disks.get(each).keys, ...unserved(each)])
    const shown = to ? this.writes.keys() : [...seen, ...this.#everOffered, ...site.backup.everHeld]
    for (const key of shown) if (!isKnown || !source.includes(key)) this.givenUp.add(key)
  }

  /** An upload can outlive its writer, and reach the backup between the last audit and a run's plan. */
  async giveUpLateUploads(sources: readonly string[]): Promise<void> {
    const { backup } = this.#site
    const known = new Set([
      ...backup.everHeld,
      ...sources.flatMap((name) => this.disks.get(name).keys),
    ])
    await backup.audit()
    for (const key of backup.held) if (!known.has(key)) this.givenUp.add(key)
  }

  /** A prepared member that opens as the only voter has begun a cluster. */
  async #opened(name: string): Promise<void> {
    const site = this.#site
    const { backup, nowMs } = site
    const disk = this.disks.get(name)
    if (
      !disk.prepared ||
      disk.prepared.isIdle ||
      `${await site.voters(name)}` !== `${site.store(name)?.getRaftStatus().nodeId}`
    )
      return
    const isSteady = nowMs - site.changedMs > noticeMs
    const isReadable = isSteady && backup.access !== 'unreachable'
    const findable = new Map<string, readonly string[]>()
    if (isReadable) findable.set('the backup', backup.held)
    for (const [other, { keys, offered, isWaived }] of this.disks) {
      const isUp = site.store(other) && nowMs - site.launches.get(other).atMs > noticeMs
      const isReachable = isSteady && isUp && site.reaches(name, other)
      if (!isWaived && (isReachable || (isReadable && offered === backup.losses)))
        findable.set(other, keys)
    }
    const { promised, hadBackup, untilMs, sourceRevision } = disk.prepared
    const published =
      hadBackup && isSteady && backup.access === 'working' ? backup.losses : undefined
    const traced = [...disk.keys, ...[...findable.values()].flat()]
      .flatMap((key) => this.writes.get(key)?.era ?? [])
      .flatMap((era) => [era, ...era.ancestors])
    const traceless = this.eras.filter((era) => era.isErased && !traced.includes(era))
    disk.era = {
      beganMs: nowMs,
      recovery: {
        launchedMs: site.launches.get(name).atMs,
        findable,
        promised,
        published,
        traceless,
        untilMs,
        sourceRevision,
      },
    }
    disk.prepared = undefined
    this.eras.push(disk.era)
  }
}
