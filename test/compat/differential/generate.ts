import type { Draw } from './draw.js'
import { drawHash } from './generate-hashes.js'
import {
  drawCompaction,
  drawDeleteCall,
  drawPutCall,
  drawRangeCall,
  drawRangeStream,
} from './generate-key-values.js'
import { drawLeaseOperations } from './generate-leases.js'
import { drawTransaction } from './generate-transactions.js'
import {
  drawRestart,
  drawWatchCancel,
  drawWatchClose,
  drawWatchCreate,
  drawWatchProgress,
} from './generate-watches.js'
import type { KnownState } from './known-state.js'
import type { Operation } from './operation.js'

/** Draws the next operation, or a short sequence of related ones. */
export function drawOperations(draw: Draw, known: KnownState): Operation[] {
  return draw.weighted<() => Operation[]>([
    [250, () => [drawPutCall(draw, known)]],
    [230, () => [drawRangeCall(draw, known)]],
    [30, () => [drawRangeStream(draw, known)]],
    [80, () => [drawDeleteCall(draw)]],
    [180, () => [drawTransaction(draw, known)]],
    [20, () => [drawCompaction(draw, known)]],
    [130, () => drawLeaseOperations(draw, known)],
    [60, () => [drawWatchCreate(draw, known)]],
    [20, () => [drawWatchCancel(draw, known)]],
    [12, () => [drawWatchProgress(draw)]],
    [5, () => [drawWatchClose(draw)]],
    [25, () => [drawHash(draw, known)]],
    [2, () => drawRestart(draw, known)],
    [13, () => [{ kind: 'quiet' }]],
  ])()
}
