import * as v from 'valibot'
import { type ArchiveFile, openBody, openHeader, seal } from './envelope.js'
import { type BaseId, baseKey, type Origin, type RunId, runKey } from './names.js'
import {
  countSchema,
  hashesSchema,
  type Position,
  positionSchema,
  type RecordedHash,
} from './position.js'

export interface RunManifest extends Origin {
  /** Hexadecimal. */
  readonly clusterId: string
  /** The name of the member that wrote the run. */
  readonly member: string
  /** A hash of where that member ran. Releases up to 0.10.0 neither store nor read it. */
  readonly place?: string | undefined
  readonly after: Position
  /** A writer whose entry at `after` this writer found in its own log. */
  readonly parent?: string | undefined
}

/** Places a snapshot in a history, so that segments can be replayed on top of it. */
export interface BaseManifest extends BaseId {
  /** Hexadecimal. */
  readonly clusterId: string
  readonly position: Position
  readonly sizeBytes: number
  /** The snapshot's last 32 bytes in hexadecimal, which are the SHA-256 of all before them. */
  readonly sha256: string
  readonly hashes: readonly RecordedHash[]
}

/** A manifest's header fits in this many bytes, so a listing need not read a base's apply state. */
export const maxManifestHeaderBytes = 64 * 1024

const common = { timeline: v.string(), writer: v.string(), clusterId: v.string() }

const runSchema = v.object({
  ...common,
  member: v.string(),
  place: v.optional(v.string()),
  after: positionSchema,
  parent: v.optional(v.string()),
})

const baseSchema = v.object({
  ...common,
  snapshot: v.string(),
  position: positionSchema,
  sizeBytes: countSchema,
  sha256: v.string(),
  hashes: hashesSchema,
})

export function runIdOf({ timeline, writer, after }: RunManifest): RunId {
  return { timeline, writer, afterIndex: after.index }
}

export function encodeRun(manifest: RunManifest): ArchiveFile {
  return seal('archiveRun', runKey(runIdOf(manifest)), v.parse(runSchema, manifest))
}

export function decodeRun(key: string, bytes: Buffer): RunManifest {
  return openHeader('archiveRun', { key, bytes }, runSchema)
}

/** `applyState` is what applying entries depends on, but a snapshot lacks. */
export function encodeBase(manifest: BaseManifest, applyState: Buffer): ArchiveFile {
  return seal('archiveBase', baseKey(manifest), v.parse(baseSchema, manifest), applyState)
}

/** Needs only the first {@link maxManifestHeaderBytes} of the file. */
export function decodeBase(key: string, bytes: Buffer): BaseManifest {
  return openHeader('archiveBase', { key, bytes }, baseSchema)
}

export function decodeApplyState(key: string, bytes: Buffer): Buffer {
  decodeBase(key, bytes)
  return openBody({ key, bytes })
}
