import { crc32 } from 'node:zlib'
import { MetastoreError } from '../../../base/errors/errors.js'
import { currentFormat, newerFormatProblem } from '../../../base/formats.js'
import { ByteReader, ByteWriter } from '../../../consensus/wal/format.js'
import type { LogExtent } from '../../../consensus/wal/log-extent.js'
import type { ReplicaDamage } from '../damage.js'

/**
 * An inventory file is two header slots and a journal of changes. An update appends to the journal
 * and overwrites the older slot, so a torn update leaves the previous state readable.
 */
export const slotBytes = 512
export const journalStart = 2 * slotBytes

const magic = Buffer.from('MSTRINV\n', 'latin1')
const changeKind = { intact: 1, damaged: 2, removed: 3 } as const

export interface InventoryState {
  /** Undefined until a log has been created. */
  readonly log: LogExtent | undefined
  /** The number under which the log is being set aside, or 0. */
  readonly settingAside: number
  /** The member may have had replicas that are not listed. */
  readonly isIncomplete: boolean
}

export interface DamageMark {
  readonly damage: ReplicaDamage
  /** The number of the set-aside log that has the replica's entries, or 0. */
  readonly asideLog: number
}

export type Listing = DamageMark | 'intact'

export interface Slot extends InventoryState {
  /** Counts updates. Its parity selects the slot. */
  readonly update: number
  readonly journalBytes: number
  readonly journalChecksum: number
}

export function encodeSlot(slot: Slot): Buffer {
  const { log } = slot
  const bytes = Buffer.alloc(slotBytes)
  magic.copy(bytes)
  let at = bytes.writeUInt32LE(currentFormat('replicaInventory'), magic.length)
  const numbers = [
    slot.update,
    slot.journalBytes,
    slot.journalChecksum,
    slot.settingAside,
    Number(slot.isIncomplete),
    log?.firstSegment ?? 0,
    log?.lastSegment ?? 0,
    log?.salt ?? 0,
    log?.end ?? 0,
    Number(log?.isClosed ?? false),
  ]
  for (const number of numbers) at = bytes.writeBigUInt64LE(BigInt(number), at)
  bytes.writeUInt32LE(crc32(bytes.subarray(0, -4)), slotBytes - 4)
  return bytes
}

/** An undefined listing removes the replica. */
export function encodeChanges(changes: Iterable<readonly [bigint, Listing | undefined]>): Buffer {
  const writer = new ByteWriter()
  for (const [id, listing] of changes) {
    writer.uint64(id)
    if (typeof listing !== 'object') {
      writer.uint8(changeKind[listing ?? 'removed'])
      continue
    }
    writer.uint8(changeKind.damaged)
    writer.uint32(listing.asideLog)
    for (const text of [listing.damage.file, listing.damage.reason]) {
      writer.uint32(Buffer.byteLength(text))
      writer.bytes(Buffer.from(text))
    }
  }
  return writer.view()
}

/**
 * Returns the newest intact state, or undefined if there is none.
 * @throws MetastoreError `data-directory-unusable` for a newer format
 */
export function decodeInventory(
  path: string,
  file: Buffer,
): { readonly slot: Slot; readonly replicas: Map<bigint, Listing> } | undefined {
  const slots = [0, slotBytes].flatMap((at) => {
    return decodeSlot(path, file.subarray(at, at + slotBytes)) ?? []
  })
  for (const slot of slots.sort((one, other) => other.update - one.update)) {
    const journal = file.subarray(journalStart, journalStart + slot.journalBytes)
    if (journal.length === slot.journalBytes && crc32(journal) === slot.journalChecksum) {
      return { slot, replicas: decodeChanges(journal) }
    }
  }
  return undefined
}

function decodeSlot(path: string, bytes: Buffer): Slot | undefined {
  if (bytes.length < slotBytes || !bytes.subarray(0, magic.length).equals(magic)) return undefined
  if (crc32(bytes.subarray(0, -4)) !== bytes.readUInt32LE(slotBytes - 4)) return undefined
  const reader = new ByteReader(bytes.subarray(magic.length))
  const version = reader.uint32()
  if (version > currentFormat('replicaInventory')) {
    const problem = newerFormatProblem(path, 'replicaInventory', version)
    throw new MetastoreError('data-directory-unusable', `the data directory ${problem}`)
  }
  const slot = {
    update: reader.uint53(),
    journalBytes: reader.uint53(),
    journalChecksum: reader.uint53(),
    settingAside: reader.uint53(),
    isIncomplete: reader.uint53() === 1,
  }
  const log = {
    firstSegment: reader.uint53(),
    lastSegment: reader.uint53(),
    salt: reader.uint53(),
    end: reader.uint53(),
    isClosed: reader.uint53() === 1,
  }
  return { ...slot, log: log.lastSegment === 0 ? undefined : log }
}

function decodeChanges(journal: Buffer): Map<bigint, Listing> {
  const replicas = new Map<bigint, Listing>()
  const reader = new ByteReader(journal)
  const text = () => reader.bytes(reader.uint32()).toString()
  while (reader.remaining > 0) {
    const id = reader.uint64()
    const kind = reader.uint8()
    if (kind === changeKind.removed) replicas.delete(id)
    else if (kind === changeKind.intact) replicas.set(id, 'intact')
    else replicas.set(id, { asideLog: reader.uint32(), damage: { file: text(), reason: text() } })
  }
  return replicas
}
