import { type ByteString, fromByteString } from '../../../base/encoding/bytes.js'
import { versionCost } from '../key-index/key-index.js'
import { type KeyReader, otherWork } from '../reads/key-reader.js'
import { hasAt } from '../reads/prefix-children.js'
import type { Readable } from '../reads/range.js'
import type { Steps } from '../steps.js'

/** Copying this much of a long key costs about as much as visiting a version. */
const keyBytesPerStep = 128

/** The cost of the readable puts under a prefix. Reads only the key index, whatever has been swept. */
export function* countQuotaBytes(
  reader: KeyReader,
  { revision, compactedRevision }: Readable,
  prefix: ByteString,
): Steps<number> {
  const { index } = reader
  const { records, past } = index
  const stepsPerTurn = 2 * reader.keysPerTurn
  const oldestVersion = past.endAt(compactedRevision)
  let bytes = 0
  let steps = 0
  let isPastPrefix = false
  /** The next previous version of the last visited key. A turn can end in the middle of them. */
  let version = 0

  const addVersions = (): void => {
    for (; version >= oldestVersion && steps < stepsPerTurn; steps++) {
      if (past.main(version) <= revision) bytes += past.bytes(version)
      version = past.previous(version)
    }
  }

  const visit = (record: number): boolean => {
    if (steps >= stepsPerTurn) return false
    const key = records.key(record)
    isPastPrefix = !hasAt(key, 0, prefix)
    if (isPastPrefix) return false
    steps += Math.ceil(key.length / keyBytesPerStep)
    if (index.versionAt(record, revision) === 0) {
      bytes += versionCost(key.length, records.valueBytes(record))
    }
    version = records.past(record)
    addVersions()
    return true
  }

  for (let next: Buffer | undefined = fromByteString(prefix); ; steps = 0) {
    if (version >= oldestVersion) addVersions()
    else if (next !== undefined) next = index.visitAll(next, stepsPerTurn, visit)
    if (version < oldestVersion && (next === undefined || isPastPrefix)) return bytes
    yield* otherWork(reader)
  }
}
