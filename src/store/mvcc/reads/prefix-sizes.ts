import { toByteString } from '../../../base/encoding/bytes.js'
import type { GetPrefixSizesRequest } from '../../../wire/index.js'
import type { Pause, Steps } from '../steps.js'
import type { CommittedReader } from './committed-reader.js'
import { type Children, hasAt, noSizes, PrefixChildren, type Sizes } from './prefix-children.js'
import type { Readable } from './range.js'

/** Copying this much of a long key costs about as much as visiting a version. */
const keyBytesPerStep = 128

export interface SizesScan extends Pick<GetPrefixSizesRequest, 'prefix' | 'order'> {
  readonly pause: Pause
}

/** A key whose versions are being added up, newest first. */
interface KeyTally {
  readonly key: Buffer
  readonly sizes: Sizes
  /** The next of its previous versions. */
  version: number
}

/**
 * Measures the children of a prefix at the current revision, unaffected by later writes. Reads only
 * the key index. History is the superseded and deleted versions that are still readable, so the
 * result does not depend on sweep progress.
 * @throws any error from `pause`
 */
export function* measurePrefix(
  reader: CommittedReader,
  { revision, compactedRevision }: Readable,
  { prefix, order, pause }: SizesScan,
): Steps<Children> {
  reader.hold()
  const { index } = reader
  // No rows are read, so a key costs less than in a range.
  const stepsPerTurn = 2 * reader.keysPerTurn
  const sought = toByteString(prefix)
  const { records, past } = index
  const oldestVersion = past.endAt(compactedRevision)
  const children = new PrefixChildren(prefix.length, order)
  let steps = 0
  let isPastPrefix = false
  /** A key with more versions than fit in the turn. */
  let unfinished: KeyTally | undefined

  const addVersions = (tally: KeyTally): void => {
    const { key, sizes } = tally
    unfinished = tally
    for (; tally.version >= oldestVersion; tally.version = past.previous(tally.version)) {
      if (steps++ >= stepsPerTurn) return
      if (past.until(tally.version) <= revision) {
        sizes.historyVersions++
        sizes.historyBytes += index.pastBytes(tally.version)
      } else if (past.main(tally.version) <= revision) {
        sizes.keys = 1
        sizes.bytes = index.pastBytes(tally.version)
      }
    }
    unfinished = undefined
    if (sizes.keys + sizes.historyVersions > 0) children.add(key, sizes)
  }

  const visit = (record: number): boolean => {
    if (steps >= stepsPerTurn) return false
    const key = records.key(record)
    isPastPrefix = !hasAt(key, 0, sought)
    if (isPastPrefix) return false
    steps += Math.ceil(key.length / keyBytesPerStep)
    const sizes = noSizes()
    if (index.versionAt(record, revision) === 0) {
      sizes.keys = 1
      sizes.bytes = key.length + records.valueBytes(record)
    }
    addVersions({ key, sizes, version: records.past(record) })
    return true
  }

  for (let next: Buffer | undefined = prefix; ; steps = 0) {
    if (unfinished !== undefined) addVersions(unfinished)
    else if (next !== undefined) next = index.visitAll(next, stepsPerTurn, visit)
    if (unfinished === undefined && (next === undefined || isPastPrefix)) return children.finish()
    yield pause()
  }
}
