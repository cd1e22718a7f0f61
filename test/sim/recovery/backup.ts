import { asArchive, generateBackupKey, type Target } from '../../../src/archive/target/index.js'
import { seededRandom } from '../../support/seeded-random.js'
import { SimulatedDisk } from '../simulated-disk.js'
import { readerOf, type SimulatedBucket, swapObjects } from '../world/bucket.js'
import { type Restored, restoreFrom } from './backup-restore.js'

export const keyFile = '/keys/backup.key'
export const writtenRange = { key: Buffer.from('k'), rangeEnd: Buffer.from('l') }
const keys = [await generateBackupKey(), await generateBackupKey()]

const instantClock = {
  nowMs: () => 0,
  schedule(_: number, callback: () => void) {
    queueMicrotask(callback)
    return { cancel: () => {} }
  },
}

/** The cluster's archive, its faults, and what a restore from it would bring back. */
export class Backup {
  access: 'working' | 'unreachable' | 'read-only' = 'working'
  /** Whether it has room only for keys. */
  rejectsRecords = false
  /** How often it was damaged, lost files, or was replaced with another archive. */
  losses = 0
  /** When a fault last changed it, even for a while. */
  faultMs = -Infinity
  /** Whether any {@link audit} has found entries missing from a timeline. */
  hadGap = false
  /** Whether a fault or retention has changed it since `--verify` was last judged. */
  isUnverified = false
  /** The number of uploads and deletions. */
  changes = 0
  /** As of the last {@link audit}. */
  restored: Restored = { keys: [], records: [], holes: [] }
  /** Includes the keys that damage inside a file hides from a restore, because a plan still lists their revisions. */
  readonly everHeld = new Set<string>()
  readonly keys = [...keys]
  /** Passed to every member that starts from now on. */
  flags: string[] = []
  readonly #bucket: SimulatedBucket
  readonly #isEncrypted: boolean
  /** The topic records that a restore would have loaded at any audit since the last loss. */
  readonly #loaded = new Set<string>()
  /** What each file held before it was damaged in place, by its damaged contents. */
  readonly #intact = new WeakMap<Buffer, Buffer>()
  #copy = new Map<string, Buffer>()
  #hasChanged = false

  constructor(bucket: SimulatedBucket, isEncrypted: boolean) {
    this.#bucket = bucket
    this.#isEncrypted = isEncrypted
    bucket.isUnreachable = (host) => this.access === 'unreachable' || host.startsWith('offline')
    bucket.rejects = (_, name) =>
      this.access === 'read-only' || (this.rejectsRecords && name.includes('records'))
    bucket.onChange = (change, name) => {
      this.changes++
      this.#hasChanged = true
      this.isUnverified ||= change === 'delete' && /\.(seg|db|records)$/.test(name)
    }
  }

  /** The keys that a restore would bring back, as of the last {@link audit}. */
  get held(): readonly string[] {
    return this.restored.keys
  }

  /** Oldest first. */
  get names(): string[] {
    return [...this.#bucket.objects.keys()]
  }

  /** The files that are damaged in place. */
  get damaged(): string[] {
    return this.names.filter((name) => this.#intact.has(this.#bucket.objects.get(name)))
  }

  giveKeys(disk: SimulatedDisk): void {
    if (!this.#isEncrypted) return
    const files = new Map<string, Buffer | 'directory'>([['/keys', 'directory']])
    disk.restore('/keys', files.set(keyFile, Buffer.from(this.keys.join(''))))
  }

  /** Whether a restore would have loaded this topic record at any {@link audit} since the last loss. */
  hasRecord(record: string): boolean {
    return this.#loaded.has(record)
  }

  save(): void {
    this.#copy = new Map(this.#bucket.objects)
  }

  async revert(): Promise<void> {
    await this.replace(this.#copy)
  }

  /** Returns what it held. It counts as no loss, so the caller must put that back. */
  swap(objects: ReadonlyMap<string, Buffer>): Map<string, Buffer> {
    this.#hasChanged = this.isUnverified = true
    this.faultMs = this.#bucket.nowMs
    return swapObjects(this.#bucket, objects)
  }

  /** Returns what it held. */
  async replace(objects: ReadonlyMap<string, Buffer>): Promise<Map<string, Buffer>> {
    await this.audit()
    const before = this.swap(objects)
    this.losses++
    this.#loaded.clear()
    await this.audit()
    return before
  }

  async remove(names: readonly string[]): Promise<void> {
    if (names.length === 0) return
    await this.replace(new Map([...this.#bucket.objects].filter(([name]) => !names.includes(name))))
  }

  /** Overwrites the second half of a file. */
  damage(number: number): Promise<void> {
    return this.#spoil(/(\.seg|\.db|-offer)$/, number, (bytes) =>
      bytes.fill(0xff, bytes.length >> 1),
    )
  }

  /** Changes one byte in the middle of a file. */
  rot(number: number): Promise<void> {
    return this.#spoil(/\.(seg|db|records)$/, number, (bytes) => bytes[bytes.length >> 1]++)
  }

  /** Whether a damaged file has kept its last 32 bytes. */
  endsIntact(name: string): boolean {
    const bytes = this.#bucket.objects.get(name)
    return bytes.subarray(-32).equals(this.#intact.get(bytes).subarray(-32))
  }

  /** Takes no simulated time. */
  async audit(): Promise<void> {
    if (!this.#hasChanged) return
    this.#hasChanged = false
    this.restored = await restoreFrom(this.reader(), writtenRange)
    this.hadGap ||= this.restored.hasGap === true
    const mended =
      this.damaged.length > 0
        ? await restoreFrom(this.reader(this.damaged), writtenRange)
        : undefined
    for (const key of [...this.held, ...(mended?.keys ?? [])]) this.everHeld.add(key)
    for (const record of this.restored.records) this.#loaded.add(record)
  }

  /**
   * @param mended are damaged files that it shows as they were
   * @param hidden are files that it leaves out
   */
  reader(mended: readonly string[] = [], hidden: Iterable<string> = []): Target {
    const objects = new Map(this.#bucket.objects)
    for (const name of hidden) objects.delete(name)
    for (const name of mended) objects.set(name, this.#intact.get(objects.get(name)))
    const random = seededRandom(1)
    const files = new SimulatedDisk(instantClock, random)
    this.giveKeys(files)
    const options = { files, random, keyFile: this.#isEncrypted ? keyFile : undefined }
    return asArchive(readerOf(objects), options)
  }

  async #spoil(kind: RegExp, number: number, change: (bytes: Buffer) => unknown): Promise<void> {
    const objects = new Map(this.#bucket.objects)
    const files = [...objects].filter(([name]) => kind.test(name))
    if (files.length === 0) return
    const [name, bytes] = files[number % files.length]
    const damaged = Buffer.from(bytes)
    change(damaged)
    this.#intact.set(damaged, this.#intact.get(bytes) ?? bytes)
    await this.replace(objects.set(name, damaged))
  }
}
