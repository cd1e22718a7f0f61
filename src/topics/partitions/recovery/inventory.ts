import { dirname } from 'node:path'
import { crc32 } from 'node:zlib'
import { type FileSystem, readWholeFile, replaceFile } from '../../../base/disk/file-system.js'
import { classifyIoError } from '../../../base/disk/io-errors.js'
import { creationFailed, makeDurableDirectory } from '../../../consensus/wal/disk-io.js'
import {
  type DamageMark,
  decodeInventory,
  encodeChanges,
  encodeSlot,
  type InventoryState,
  journalStart,
  type Listing,
  type Slot,
  slotBytes,
} from './inventory-file.js'

/** The journal is compacted once it exceeds twice its last compacted size plus this. */
const journalSlackBytes = 16 * 1024

/**
 * The durable list of a member's replicas, and the extent of their log. Changes take effect in
 * memory at once, and concurrent calls of {@link save} share one write.
 */
export class Inventory {
  readonly path: string
  /** False if the file was missing or corrupt at startup. */
  readonly wasFound: boolean
  readonly #fileSystem: FileSystem
  readonly #replicas: Map<bigint, Listing>
  /** How many marks refer to each set-aside log. */
  readonly #asideUsers = new Map<number, number>()
  #state: InventoryState
  /** Replicas whose listing has changed since the last write began. */
  #changed = new Set<bigint>()
  #isDirty = false
  /** Undefined if the whole file must be written. */
  #written: Slot | undefined
  #compactedBytes: number
  /** The latest write, which may not have started. */
  #writing: Promise<void> = Promise.resolve()
  #isWriteQueued = false

  private constructor(fileSystem: FileSystem, path: string, file: Buffer | undefined) {
    const found = file && decodeInventory(path, file)
    this.path = path
    this.wasFound = found !== undefined
    this.#fileSystem = fileSystem
    this.#replicas = found?.replicas ?? new Map()
    this.#written = found?.slot
    this.#state = found?.slot ?? { log: undefined, settingAside: 0, isIncomplete: false }
    this.#compactedBytes = encodeChanges(this.#replicas).length
    for (const id of this.#replicas.keys()) this.#countAsideUser(id, 1)
  }

  /** @throws MetastoreError `data-directory-unusable` for a newer format; a system error */
  static async read(fileSystem: FileSystem, path: string): Promise<Inventory> {
    return new Inventory(fileSystem, path, await readIfPresent(fileSystem, path))
  }

  get state(): InventoryState {
    return this.#state
  }

  get replicas(): ReadonlyMap<bigint, Listing> {
    return this.#replicas
  }

  markOf(id: bigint): DamageMark | undefined {
    const listing = this.#replicas.get(id)
    return listing === 'intact' ? undefined : listing
  }

  needsAsideLog(number: number): boolean {
    return (this.#asideUsers.get(number) ?? 0) > 0
  }

  update(state: Partial<InventoryState>): void {
    this.#state = { ...this.#state, ...state }
    this.#isDirty = true
  }

  /** An undefined listing removes the replica. */
  set(id: bigint, listing: Listing | undefined): void {
    if (this.#replicas.get(id) === listing) return
    this.#countAsideUser(id, -1)
    if (listing === undefined) this.#replicas.delete(id)
    else this.#replicas.set(id, listing)
    this.#countAsideUser(id, 1)
    this.#changed.add(id)
    this.#isDirty = true
  }

  /**
   * Resolves when all changes so far are durable. May be called again after a failure.
   * @throws MetastoreError `no-space`, `disk-failed`
   */
  save(): Promise<void> {
    if (!this.#isDirty || this.#isWriteQueued) return this.#writing
    this.#isWriteQueued = true
    const write = () => this.#write()
    this.#writing = this.#writing.then(write, write)
    return this.#writing
  }

  /** Rewrites the file if it has been lost, corrupted or replaced since it was written. */
  async repair(): Promise<void> {
    await this.save()
    const expected = this.#written?.update ?? 0
    const file = await readIfPresent(this.#fileSystem, this.path)
    const found = file && decodeInventory(this.path, file)
    if (found !== undefined && found.slot.update >= expected) return
    this.#compactedBytes = Number.NEGATIVE_INFINITY
    this.#isDirty = true
    await this.save()
  }

  #countAsideUser(id: bigint, change: number): void {
    const number = this.markOf(id)?.asideLog ?? 0
    this.#asideUsers.set(number, (this.#asideUsers.get(number) ?? 0) + change)
  }

  async #write(): Promise<void> {
    const changed = this.#changed
    this.#changed = new Set()
    this.#isDirty = false
    this.#isWriteQueued = false
    try {
      const written = this.#written
      const maxBytes = 2 * this.#compactedBytes + journalSlackBytes
      if (written === undefined || written.journalBytes > maxBytes) await this.#replace()
      else await this.#append(written, changed)
    } catch (error) {
      for (const id of changed) this.#changed.add(id)
      this.#isDirty = true
      throw creationFailed(`writing ${this.path}`, error)
    }
  }

  async #replace(): Promise<void> {
    const journal = encodeChanges(this.#replicas)
    const slot = {
      ...this.#state,
      update: (this.#written?.update ?? 0) + 1,
      journalBytes: journal.length,
      journalChecksum: crc32(journal),
    }
    // After a failure, either file may be in place.
    this.#written = undefined
    const header = encodeSlot(slot)
    await makeDurableDirectory(this.#fileSystem, dirname(this.path))
    await replaceFile(this.#fileSystem, this.path, Buffer.concat([header, header, journal]))
    this.#written = slot
    this.#compactedBytes = journal.length
  }

  async #append(written: Slot, changed: ReadonlySet<bigint>): Promise<void> {
    const listings = [...changed].map((id) => [id, this.#replicas.get(id)] as const)
    const changes = listings.length === 0 ? undefined : encodeChanges(listings)
    const { journalBytes, journalChecksum } = written
    const slot = {
      ...this.#state,
      update: written.update + 1,
      journalBytes: journalBytes + (changes?.length ?? 0),
      journalChecksum: changes === undefined ? journalChecksum : crc32(changes, journalChecksum),
    }
    await using file = await this.#fileSystem.open(this.path, 'read-write').catch(unlessMissing)
    if (file === undefined) return this.#replace()
    if (changes !== undefined) await file.write(changes, journalStart + journalBytes)
    await file.write(encodeSlot(slot), (slot.update % 2) * slotBytes)
    await file.sync()
    this.#written = slot
  }
}

function readIfPresent(fileSystem: FileSystem, path: string): Promise<Buffer | undefined> {
  return readWholeFile(fileSystem, path).catch(unlessMissing)
}

function unlessMissing(error: unknown): undefined {
  if (classifyIoError(error) !== 'missing') throw error
}
