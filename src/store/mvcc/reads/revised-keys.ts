import { errorCatalogue } from '../../../base/errors/error-catalogue.js'
import { isReservedKey } from '../../../domain/keys/reserved-keys.js'
import { RevisedKey, RevisionResponse } from '../../../wire/index.js'
import { Rejection } from '../rejection.js'
import type { Steps } from '../steps.js'
import { requireReadable, reservesPrefix } from './differences.js'
import { bytesPerTurn, type KeyReader, otherWork, readKey } from './key-reader.js'
import type { Readable } from './range.js'

/** As many keys as `Keys.Import` can change, and room for three versions of its largest request. */
export const revisionLimits = { keys: 20_000, bytes: 16 * 1024 * 1024 }
/** Takes a few milliseconds. */
const keysPerTurn = 256

/** @throws Rejection `compacted`, `future-revision` */
export function requireUndoable(revision: number, readable: Readable): void {
  requireReadable(revision, readable)
  if (revision > readable.compactedRevision) return
  const detail = `revision ${revision} is the oldest available revision, so the values before it are gone`
  throw new Rejection('compacted', `${errorCatalogue.compacted.message}: ${detail}`)
}

export function revisionTooLarge(revision: number): Rejection {
  const { keys, bytes } = revisionLimits
  return new Rejection(
    'rollback-too-large',
    `${errorCatalogue['rollback-too-large'].message}: revision ${revision} exceeds the ${keys} keys ` +
      `or ${bytes} bytes that an undo reads; roll back its prefix to revision ${revision - 1} instead, ` +
      'which also reverts every later change there',
  )
}

/**
 * Reads the keys that a revision changed, as they were before it, after it and now. The response
 * has no header.
 * @throws MetastoreError `compacted`, `future-revision`, `rollback-too-large`, `too-many-requests`
 */
export function* readRevisedKeys(
  reader: KeyReader,
  readable: Readable,
  { revision, keys }: { readonly revision: number; readonly keys: readonly Buffer[] },
): Steps<RevisionResponse> {
  requireUndoable(revision, readable)
  const hasTopicMetadata = reservesPrefix(reader) && keys.some(isReservedKey)
  const revisions = [revision - 1, revision, readable.revision]
  const changes: RevisedKey[] = []
  let bytes = 0
  let pausedAtBytes = 0
  for (const key of keys) {
    const versions = revisions.map((at) => readKey(reader, key, at))
    const [before, after, current] = versions
    // A transaction can create a key and delete it again.
    if (before === undefined && after === undefined) continue
    const ownBytes = versions.reduce((sum, each) => sum + (each?.encoded.length ?? 0), 0)
    bytes += ownBytes
    if (bytes > revisionLimits.bytes) throw revisionTooLarge(revision)
    reader.share?.take(ownBytes)
    changes.push(RevisedKey.create({ before, after, current }))
    if (changes.length % keysPerTurn === 0 || bytes - pausedAtBytes >= bytesPerTurn) {
      pausedAtBytes = bytes
      yield* otherWork(reader)
    }
  }
  return RevisionResponse.create({ changes, hasTopicMetadata })
}
