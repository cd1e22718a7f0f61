import { WatchCreateRequest } from '../../../src/wire/index.js'
import type { Draw } from './draw.js'
import { drawRange } from './keys.js'
import type { KnownState } from './known-state.js'
import type { Operation } from './operation.js'

const streamCount = 3
const unknownFilter = 5

export function drawWatchCreate(draw: Draw, known: KnownState): Operation {
  const filters = draw.weighted<number[]>([
    [65, []],
    [15, [0]],
    [15, [1]],
    [3, [0, 1]],
    [2, [unknownFilter]],
  ])
  const request = WatchCreateRequest.create({
    ...drawRange(draw),
    // A watch that filters out all events can never prove that it has caught up.
    startRevision: filters.length === 2 ? 0 : drawStartRevision(draw, known),
    filters,
    prevKv: draw.chance(50),
    progressNotify: draw.chance(10),
    watchId: draw.chance(80) ? 0n : BigInt(draw.pick([1, 2, 3, 4, 5, 6, 7, 8, -2])),
    fragment: draw.chance(15),
  })
  return { kind: 'watch-create', stream: draw.between(0, streamCount - 1), request }
}

/** Never negative: the oracle would assign such a watch an ID, and all later IDs would differ. */
function drawStartRevision(draw: Draw, known: KnownState): number {
  const oldest = Math.max(1, known.compactedRevision)
  return draw.weighted<() => number>([
    [50, () => 0],
    [25, () => draw.between(oldest, known.revision)],
    [8, () => oldest],
    [7, () => draw.between(1, oldest)],
    [10, () => known.revision + draw.between(1, 5)],
  ])()
}

/** Restarts all servers, then resumes every watch from an earlier revision. */
export function drawRestart(draw: Draw, known: KnownState): Operation[] {
  const { revision, compactedRevision, watches } = known
  const oldest = Math.max(1, compactedRevision)
  const resumed = [...watches].map(({ stream, watchId, request }): Operation => {
    const startRevision = request.filters.length === 2 ? 0 : draw.between(oldest, revision + 1)
    return { kind: 'watch-create', stream, request: { ...request, watchId, startRevision } }
  })
  return [{ kind: 'restart', hard: draw.chance(50) }, ...resumed]
}

export function drawWatchCancel(draw: Draw, known: KnownState): Operation {
  const watches = [...known.watches]
  if (watches.length === 0 || draw.chance(5)) {
    return { kind: 'watch-cancel', stream: draw.between(0, streamCount - 1), watchId: 77n }
  }
  const { stream, watchId } = draw.pick(watches)
  return { kind: 'watch-cancel', stream, watchId }
}

export function drawWatchProgress(draw: Draw): Operation {
  return { kind: 'watch-progress', stream: draw.between(0, streamCount - 1) }
}

export function drawWatchClose(draw: Draw): Operation {
  return { kind: 'watch-close', stream: draw.between(0, streamCount - 1) }
}
