import { KvService } from '../../../src/wire/generated/services.js'
import {
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
} from '../../../src/wire/index.js'
import type { Draw } from './draw.js'
import { drawKey, drawRange, drawValue } from './keys.js'
import type { KnownState } from './known-state.js'
import { call, type Operation } from './operation.js'

const unknownSortOrder = 7

export function drawRangeCall(draw: Draw, known: KnownState): Operation {
  const request = drawRangeRequest(draw, known)
  if (draw.chance(1.5)) request.sortOrder = unknownSortOrder
  return call('range', KvService.range, request)
}

/** Omits revision filters, which RangeStream rejects. */
export function drawRangeStream(draw: Draw, known: KnownState): Operation {
  const filters = ['minModRevision', 'maxModRevision', 'minCreateRevision', 'maxCreateRevision']
  const plain = Object.fromEntries(filters.map((name) => [name, 0]))
  return { kind: 'range-stream', request: { ...drawRangeRequest(draw, known), ...plain } }
}

export function drawPutCall(draw: Draw, known: KnownState): Operation {
  return call('put', KvService.put, drawPutRequest(draw, known))
}

export function drawDeleteCall(draw: Draw): Operation {
  return call('delete range', KvService.deleteRange, drawDeleteRequest(draw))
}

/** Never draws an unknown sort target, which would crash the oracle. */
export function drawRangeRequest(draw: Draw, known: KnownState): RangeRequest {
  const someRevision = () => (draw.chance(5) ? draw.between(-1, known.revision + 1) : 0)
  return RangeRequest.create({
    ...drawRange(draw),
    limit: draw.weighted([
      [60, 0],
      [36, draw.between(1, 6)],
      [3, -1],
      [1, 2 ** 52],
    ]),
    revision: drawReadRevision(draw, known),
    sortOrder: draw.pick([0, 0, 1, 2]),
    sortTarget: draw.pick([0, 0, 1, 2, 3, 4]),
    serializable: draw.chance(30),
    keysOnly: draw.chance(15),
    countOnly: draw.chance(10),
    minModRevision: someRevision(),
    maxModRevision: someRevision(),
    minCreateRevision: someRevision(),
    maxCreateRevision: someRevision(),
  })
}

function drawReadRevision(draw: Draw, known: KnownState): number {
  return draw.weighted<() => number>([
    [64, () => 0],
    [22, () => draw.between(Math.max(1, known.compactedRevision), known.revision)],
    [5, () => draw.between(1, known.revision)],
    [4, () => known.revision + draw.between(1, 3)],
    [3, () => known.compactedRevision + draw.between(-1, 1)],
    [2, () => draw.pick([-1, -5])],
  ])()
}

/** If `key` is given, the put uses that valid key. */
export function drawPutRequest(draw: Draw, known: KnownState, key?: Buffer): PutRequest {
  const ignoreValue = draw.chance(5)
  const ignoreLease = draw.chance(5)
  const lease = drawLeaseId(draw, known)
  return PutRequest.create({
    key: key ?? drawKey(draw),
    value: ignoreValue && draw.chance(85) ? Buffer.alloc(0) : drawValue(draw),
    lease: ignoreLease && draw.chance(85) ? 0n : lease,
    prevKv: draw.chance(40),
    ignoreValue,
    ignoreLease,
  })
}

function drawLeaseId(draw: Draw, known: KnownState): bigint {
  if (draw.chance(65)) return 0n
  return draw.chance(4) || known.leases.size === 0 ? 99n : draw.pick([...known.leases])
}

/**
 * If `key` is given, deletes exactly that key. Most deletes cover a single key, so that some remain
 * to be read.
 */
export function drawDeleteRequest(draw: Draw, key?: Buffer): DeleteRangeRequest {
  const oneKey = key ?? (draw.chance(60) ? drawKey(draw) : undefined)
  const range = oneKey === undefined ? drawRange(draw) : { key: oneKey }
  return DeleteRangeRequest.create({ ...range, prevKv: draw.chance(50) })
}

export function drawCompaction(draw: Draw, known: KnownState): Operation {
  const { revision, compactedRevision } = known
  const target = draw.weighted<() => number>([
    [80, () => draw.between(Math.max(0, compactedRevision + 1), revision)],
    [8, () => Math.max(0, compactedRevision - draw.between(0, 1))],
    [8, () => revision + draw.between(1, 2)],
    [4, () => -3],
  ])()
  const request = CompactionRequest.create({ revision: target, physical: draw.chance(50) })
  return call('compact', KvService.compact, request)
}
