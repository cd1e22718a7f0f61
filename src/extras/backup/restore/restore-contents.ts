import { maxCopiedBytes, type Spill } from '../../../archive/replay/index.js'
import {
  type CapturedContents,
  type Change,
  type KeyValueState,
  keepOnlyChanges,
} from '../../../store/mvcc/index.js'
import { Alarm } from '../../../wire/index.js'

/** An estimate of the memory that a change takes beyond its data. */
const changeBytes = 300

export interface ContentsRequest {
  readonly state: KeyValueState
  readonly captured: CapturedContents
  readonly keepsHistory: boolean
  /** The replay's database, if the member could use it. */
  readonly spill: Spill | undefined
  /** Called with the number of changes read so far, in each pass over the replayed state. */
  readonly onRead: (changes: number) => void
}

/**
 * Selects what to restore of a replayed state. A few live keys are copied, which leaves the history
 * behind at no cost. Anything else stays in the replay's database, so that it is on disk only once.
 * That database is then returned, and `state` can no longer be read.
 */
export async function contentsToRestore(
  request: ContentsRequest,
): Promise<{ contents: CapturedContents; spill?: Spill }> {
  const { captured, keepsHistory, spill } = request
  const contents = { ...asInSnapshot(captured), changes: () => neededChanges(request) }
  if (spill === undefined) return { contents }
  const copied = keepsHistory ? undefined : copyIfSmall(captured.liveChanges())
  if (copied !== undefined) return { contents: { ...contents, changes: () => asChunk(copied) } }
  await keepOnlyChanges(spill.engine, contents)
  return { contents: { ...contents, changes: () => asStored(contents.changes()) }, spill }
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

/** A bumped revision compacts all history, so the member would only have to sweep it. */
async function* neededChanges({ state, captured, keepsHistory, onRead }: ContentsRequest): Changes {
  // A deletion can undo a put of the same revision, and is then not the revision's first change.
  const isNeeded = ({ main, sub, isDeletion, keyValue }: Change) =>
    (!isDeletion || sub > 0) && state.lastChange(keyValue.key, captured.revision) === main
  let count = 0
  for await (const changes of captured.changes()) {
    count += changes.length
    onRead(count)
    yield keepsHistory ? changes : changes.filter(isNeeded)
  }
}

/** Returns the changes in revision order. */
function copyIfSmall(changes: Iterable<Change>): Change[] | undefined {
  const copied: Change[] = []
  let bytes = 0
  for (const change of changes) {
    bytes += changeBytes + change.keyValue.encoded.length
    if (bytes > maxCopiedBytes) return undefined
    copied.push(change)
  }
  return copied.sort((left, right) => left.main - right.main || left.sub - right.sub)
}

async function* asChunk(changes: readonly Change[]): Changes {
  yield changes
}

async function* asStored(all: Changes): Changes {
  for await (const changes of all) yield changes.map((change) => ({ ...change, isStored: true }))
}
