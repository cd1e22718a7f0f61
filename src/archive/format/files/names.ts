import { createHash } from 'node:crypto'
import { type Random, randomPositiveId } from '../../../base/random.js'
import type { Position } from './position.js'

/** Who wrote a file. Both IDs are 16 hexadecimal digits. */
export interface Origin {
  /** One cluster, from its bootstrap on. */
  readonly timeline: string
  /** One member process. All of its files describe the same history. */
  readonly writer: string
}

/** A folder of consecutive segments, which start after the entry `afterIndex`. */
export interface RunId extends Origin {
  readonly afterIndex: number
}

export interface BaseId extends Origin {
  /** The snapshot's file name. */
  readonly snapshot: string
}

/** The cluster's members as of the entry `index`. */
export interface MemberListId extends Origin {
  readonly index: number
}

export interface SegmentId {
  readonly run: RunId
  readonly firstIndex: number
  readonly last: Position
}

/** Holds everything but the snapshots. */
export const archiveFolder = 'continuous'

const snapshotPattern = /^metastore-(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3}Z)\.db$/
const runPattern = /^([\da-f]{16})-([\da-f]{16})-(\d{16})$/
const basePattern = /^([\da-f]{16})-([\da-f]{16})-(.+)\.base$/
const segmentPattern = /^(\d{16})-(\d{16})-(0|[1-9]\d*)-(0|[1-9]\d*)-(0|[1-9]\d*)\.seg$/

/** `bootstrap` tells apart clusters with the same ID, and is the same on all members. */
export function timelineOf(clusterId: bigint, bootstrap: string): string {
  return createHash('sha256').update(`${clusterId}/${bootstrap}`).digest('hex').slice(0, 16)
}

export function newWriterId(random: Random): string {
  return randomPositiveId(random).toString(16).padStart(16, '0')
}

/** Names sort chronologically: metastore-2026-01-31T23-59-59.999Z.db */
export function snapshotName(dateMs: number): string {
  return `metastore-${new Date(dateMs).toISOString().replaceAll(':', '-')}.db`
}

/** Returns undefined unless `name` is that of a scheduled snapshot. */
export function snapshotDateMs(name: string): number | undefined {
  const [, hour, minute, second] = snapshotPattern.exec(name) ?? []
  const dateMs = hour === undefined ? Number.NaN : Date.parse(`${hour}:${minute}:${second}`)
  return Number.isNaN(dateMs) ? undefined : dateMs
}

export function dateOf({ snapshot }: Pick<BaseId, 'snapshot'>): number {
  return snapshotDateMs(snapshot) ?? 0
}

export function runFolder({ timeline, writer, afterIndex }: RunId): string {
  return `${archiveFolder}/${timeline}-${writer}-${padded(afterIndex)}`
}

export const runManifestName = 'run'

export function runKey(run: RunId): string {
  return `${runFolder(run)}/${runManifestName}`
}

export function baseKey({ timeline, writer, snapshot }: BaseId): string {
  return `${archiveFolder}/${timeline}-${writer}-${snapshot}.base`
}

export function memberListKey({ timeline, writer, index }: MemberListId): string {
  return `${archiveFolder}/${timeline}-${writer}-${padded(index)}.members`
}

export function segmentKey({ run, firstIndex, last }: SegmentId): string {
  const { index, term, revision, timeMs } = last
  return `${runFolder(run)}/${padded(firstIndex)}-${padded(index)}-${term}-${revision}-${timeMs}.seg`
}

export function parseRunName(name: string): RunId | undefined {
  const [, timeline, writer, digits] = runPattern.exec(name) ?? []
  if (timeline === undefined || writer === undefined) return undefined
  const afterIndex = Number(digits)
  return Number.isSafeInteger(afterIndex) ? { timeline, writer, afterIndex } : undefined
}

export function parseBaseName(name: string): BaseId | undefined {
  const [, timeline, writer, snapshot = ''] = basePattern.exec(name) ?? []
  if (timeline === undefined || writer === undefined) return undefined
  return snapshotDateMs(snapshot) === undefined ? undefined : { timeline, writer, snapshot }
}

export function parseMemberListName(name: string): MemberListId | undefined {
  const id = parseRunName(/^(.+)\.members$/.exec(name)?.[1] ?? '')
  return id && { timeline: id.timeline, writer: id.writer, index: id.afterIndex }
}

export function parseSegmentName(run: RunId, name: string): SegmentId | undefined {
  const numbers = segmentPattern.exec(name)?.slice(1).map(Number)
  if (numbers === undefined || !numbers.every(Number.isSafeInteger)) return undefined
  const [firstIndex = 0, index = 0, term = 0, revision = 0, timeMs = 0] = numbers
  if (firstIndex <= run.afterIndex || index < firstIndex) return undefined
  return { run, firstIndex, last: { index, term, revision, timeMs } }
}

export function parseSegmentKey(key: string): SegmentId | undefined {
  const [folder, runName = '', name = '', ...rest] = key.split('/')
  const run = folder === archiveFolder && rest.length === 0 ? parseRunName(runName) : undefined
  return run && parseSegmentName(run, name)
}

/** Whether `outer` has all entries of `inner`, and more. Both must be of one run. */
export function covers(outer: SegmentId, inner: SegmentId): boolean {
  const before = inner.firstIndex - outer.firstIndex
  const after = outer.last.index - inner.last.index
  return before >= 0 && after >= 0 && before + after > 0
}

/** Whether a file that is being written to a run's folder covers some of the files in it. */
export function replacesSegments(folder: string, name: string, files: readonly string[]): boolean {
  const run = parseRunName(folder)
  const id = run && parseSegmentName(run, name.replace(/\.[\da-f]+\.part$/, ''))
  if (id === undefined) return false
  return files
    .flatMap((file) => parseSegmentName(id.run, file) ?? [])
    .some((old) => covers(id, old))
}

export function padded(index: number): string {
  return String(index).padStart(16, '0')
}
