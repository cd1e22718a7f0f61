// A stand-in is a short command that takes the place of a log entry in the archive. Every release
// replays it to the same state as the entry.

import { crc32 } from 'node:zlib'
import { asBuffer } from '../../base/encoding/bytes.js'
import { hasCode } from '../../base/errors/errors.js'
import {
  Command,
  CommandHeader,
  LeaseCheckpointRequest,
  Stamp,
  TxnRequest,
} from '../../wire/index.js'
import { type ApplyOutcome, specOf } from '../mvcc/index.js'

export interface StandIn {
  readonly data: Uint8Array
  /** Replaces `data` at the end of a segment, where the next writer must recognize the entry. */
  readonly asLast?: Uint8Array
}

/** A write stays whole while it exceeds twice its keys and values by no more than this. */
const maxExcessBytes = 1024
/** At the end of a segment, an entry stays whole up to this size, for writers before 0.12.0. */
const maxWholeLastBytes = 512

const header = CommandHeader.create({ allRights: true, changedNothing: true })
const noCheckpoints = LeaseCheckpointRequest.create()
/** Always the same bytes, so that any number of them compresses to almost nothing. */
const undated = new Uint8Array(
  Command.encode(Command.create({ header, leaseCheckpoint: noCheckpoints })),
)

/** Chooses the stand-ins for consecutive entries. */
export class StandIns {
  /** Off while a member's release would take a stand-in for an entry of another history. */
  isEnabled = false
  /** A restore to this time or later includes every change so far, without further times. */
  #coveredMs = Number.POSITIVE_INFINITY

  /** Call before an entry that does not follow the previous one. */
  restart(): void {
    this.#coveredMs = Number.POSITIVE_INFINITY
  }

  /** Returns undefined if the entry stays whole. */
  next(
    payload: Uint8Array,
    command: Command | undefined,
    outcome: ApplyOutcome | undefined,
  ): StandIn | undefined {
    const isEligible = this.isEnabled && command !== undefined && outcome !== undefined
    if (isEligible && outcome.changedNothing) return this.#forNoChange(payload, command)
    this.#coveredMs = command?.stamp?.timeMs || Number.POSITIVE_INFINITY
    return isEligible ? forChange(payload, command, outcome) : undefined
  }

  /**
   * A restore to a time applies an undated entry only if a command from before that time follows it.
   * So a time is kept if it dates earlier entries, which includes the first time of each term.
   */
  #forNoChange(payload: Uint8Array, command: Command): StandIn {
    const { timeMs = 0, glitch } = command.stamp ?? {}
    const isWrite = specOf(command).revision !== undefined
    const datesEntries = (isWrite || timeMs > 0) && timeMs < this.#coveredMs
    if (datesEntries && timeMs > 0) this.#coveredMs = timeMs
    const dated = Command.encode(
      Command.create({
        header,
        ...(isWrite ? { txn: TxnRequest.create() } : { leaseCheckpoint: noCheckpoints }),
        stamp: command.stamp && Stamp.create({ timeMs, glitch }),
      }),
    )
    return {
      data: datesEntries || glitch !== undefined ? dated : undated,
      asLast: payload.length <= maxWholeLastBytes ? payload : dated,
    }
  }
}

function forChange(
  payload: Uint8Array,
  command: Command,
  outcome: ApplyOutcome,
): StandIn | undefined {
  const effective = payload.length > maxExcessBytes ? outcome.effectiveOf(command) : undefined
  if (effective === undefined) return undefined
  if (payload.length <= 2 * effective.contentBytes + maxExcessBytes) return undefined
  const marked = CommandHeader.create({
    ...effective.command.header,
    originalChecksum: crc32(payload),
  })
  const data = Command.encode({ ...effective.command, header: marked })
  return data.length < payload.length ? { data } : undefined
}

/** Whether two copies can be of the same entry, given that either may be a stand-in. */
export function mayBeSameEntry(left: Uint8Array, right: Uint8Array): boolean {
  if (Buffer.compare(left, right) === 0) return true
  const a = decoded(left)
  const b = decoded(right)
  if (a === undefined || b === undefined) return false
  if (a.header?.changedNothing || b.header?.changedNothing) {
    return a.stamp === undefined || b.stamp === undefined || a.stamp.timeMs === b.stamp.timeMs
  }
  const ofLeft = a.header?.originalChecksum
  const ofRight = b.header?.originalChecksum
  if (ofLeft === undefined && ofRight === undefined) return false
  return (ofLeft ?? crc32(left)) === (ofRight ?? crc32(right))
}

function decoded(data: Uint8Array): Command | undefined {
  try {
    return data.length === 0 ? undefined : Command.decode(asBuffer(data))
  } catch (error) {
    if (hasCode(error, 'malformed-message')) return undefined
    throw error
  }
}
