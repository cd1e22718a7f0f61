import { maxCopiedBytes, type Spill } from '../../../archive/replay/index.js'
import {
  type CapturedContents,
  type Change,
  type KeyValueState,
  keepOnlyChanges,
} from '../../../store/mvcc/index.js'
import { Alarm, KeyValue } from '../../../wire/index.js'

/** An estimate of the memory that a change takes beyond its data. */
const changeBytes = 300

export interface ContentsRequest {
  readonly state: KeyValueState
  readonly captured: CapturedContents
  /** The revision to compact the history at. Undefined if the restore compacts beyond the last. */
  readonly keptFrom: number | undefined
  /** The replay's database, if the member could use it. */
  readonly spill: Spill | undefined
  /** Called with the number of changes read so far, in each pass over the replayed state. */
  readonly onRead: (changes: number) => void
}

/**
 * Selects what to restore of a replayed state. A few changes are copied, which leaves the others
 * behind at no cost. Anything else stays in the replay's database, so that it is on disk only once.
 * That database is then returned, and `state` can no longer be read.
 */
export async function contentsToRestore(
  request: ContentsRequest,
): Promise<{ contents: CapturedContents; spill?: Spill }> {
  const { captured, keptFrom, spill } = request
  const contents = { ...asInSnapshot(captured), changes: () => neededChanges(request) }
  if (spill === undefined) return { contents }
  const copied = keepsAll(request)
    ? undefined
    : await copyIfSmall(
        keptFrom === undefined ? singly(captured.liveChanges()) : contents.changes(),
      )
  if (copied !== undefined) return { contents: { ...contents, changes: () => asChunk(copied) } }
  await keepOnlyChanges(spill.engine, contents)
  return { contents: { ...contents, changes: () => asStored(contents.changes()) }, spill }
}

function keepsAll({ captured, keptFrom }: ContentsRequest): boolean {
  return keptFrom === captured.compactedRevision
}

/** Drops what refers to the old cluster's members, quota and log, as saving a snapshot does. */
function asInSnapshot(contents: CapturedContents): CapturedContents {
  return {
    ...contents,
    alarms: contents.alarms
      .filter(({ memberStops }) => !memberStops)
      .map(({ memberId, kind }) => Alarm.create({ memberId, kind })),
    async *leases() {
      for await (const leases of contents.leases()) {
        yield leases.map((lease) => ({ ...lease, grantIndex: undefined }))
      }
    },
  }
}

type Changes = AsyncIterable<readonly Change[]>

/** Omits what is compacted, which the member would only have to sweep. */
async function* neededChanges(request: ContentsRequest): Changes {
  const { state, captured, keptFrom = Number.POSITIVE_INFINITY, onRead } = request
  const compacted = Math.min(keptFrom, captured.revision)
  // A deletion can undo a put of the same revision, and is then not the revision's first change.
  const isNeeded = ({ main, sub, isDeletion, keyValue }: Change) =>
    main >= keptFrom ||
    ((!isDeletion || sub > 0) && state.lastChange(keyValue.key, compacted) === main)
  let count = 0
  for await (const changes of captured.changes()) {
    count += changes.length
    onRead(count)
    yield keepsAll(request) ? changes : changes.filter(isNeeded)
  }
}

/** Returns the changes in revision order. */
async function copyIfSmall(
  chunks: Changes | Iterable<readonly Change[]>,
): Promise<Change[] | undefined> {
  const copied: Change[] = []
  let bytes = 0
  for await (const changes of chunks) {
    for (const change of changes) {
      bytes += changeBytes + change.keyValue.encoded.length
      if (bytes > maxCopiedBytes) return undefined
      // A scanned row would keep its whole chunk in memory.
      copied.push({
        ...change,
        keyValue: KeyValue.fromEncoded(Buffer.from(change.keyValue.encoded)),
      })
    }
  }
  return copied.sort((left, right) => left.main - right.main || left.sub - right.sub)
}

function* singly(changes: Iterable<Change>): Iterable<readonly Change[]> {
  for (const change of changes) yield [change]
}

async function* asChunk(changes: readonly Change[]): Changes {
  yield changes
}

async function* asStored(all: Changes): Changes {
  for await (const changes of all) yield changes.map((change) => ({ ...change, isStored: true }))
}
