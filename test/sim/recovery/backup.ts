import { replayArchive } from '../../../src/archive/replay/index.js'
import { asArchive, generateBackupKey } from '../../../src/archive/target/index.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { RangeRequest } from '../../../src/wire/index.js'
import { seededRandom } from '../../support/seeded-random.js'
import { SimulatedDisk } from '../simulated-disk.js'
import { readerOf, type SimulatedBucket, swapObjects } from '../world/bucket.js'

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
  /** How often it was damaged or replaced with an old copy. */
  losses = 0
  isDamaged = false
  /** The number of uploads and deletions. */
  changes = 0
  /** As of the last {@link audit}. */
  held: string[] = []
  readonly everHeld = new Set<string>()
  readonly keys = [...keys]
  /** Passed to every member that starts from now on. */
  flags: string[] = []
  readonly #bucket: SimulatedBucket
  readonly #isEncrypted: boolean
  #copy = new Map<string, Buffer>()
  #hasChanged = false

  constructor(bucket: SimulatedBucket, isEncrypted: boolean) {
    this.#bucket = bucket
    this.#isEncrypted = isEncrypted
    bucket.isUnreachable = (host) => this.access === 'unreachable' || host.startsWith('offline')
    bucket.rejects = () => this.access === 'read-only'
    bucket.onChange = () => {
      this.changes++
      this.#hasChanged = true
    }
  }

  giveKeys(disk: SimulatedDisk): void {
    if (!this.#isEncrypted) return
    const files = new Map<string, Buffer | 'directory'>([['/keys', 'directory']])
    disk.restore('/keys', files.set(keyFile, Buffer.from(this.keys.join(''))))
  }

  /** Whether any file has the bytes of this topic record. Undefined if that proves nothing. */
  hasRecord(record: string): boolean | undefined {
    if (this.#isEncrypted || this.losses > 0) return undefined
    const bytes = Buffer.from([record.length, 0, 0, 0, ...Buffer.from(record)])
    return [...this.#bucket.objects].some(
      ([name, file]) => name.includes('records') && file.includes(bytes),
    )
  }

  save(): void {
    this.#copy = new Map(this.#bucket.objects)
  }

  revert(): Promise<void> {
    return this.#lose((objects) => {
      objects.clear()
      for (const [name, bytes] of this.#copy) objects.set(name, bytes)
    })
  }

  /** Returns what it held. */
  swap(objects: ReadonlyMap<string, Buffer>): Map<string, Buffer> {
    this.#hasChanged = true
    return swapObjects(this.#bucket, objects)
  }

  damage(number: number): Promise<void> {
    this.isDamaged = true
    return this.#lose((objects) => {
      const files = [...objects].filter(([name]) => /(\.seg|\.db|-offer)$/.test(name))
      if (files.length === 0) return
      const [name, bytes] = files[number % files.length]
      objects.set(name, Buffer.from(bytes).fill(0xff, bytes.length >> 1))
    })
  }

  /** Takes no simulated time. */
  async audit(): Promise<void> {
    if (!this.#hasChanged) return
    this.#hasChanged = false
    this.held = await this.#restore().catch((error) =>
      error instanceof MetastoreError ? [] : Promise.reject(error),
    )
    for (const key of this.held) this.everHeld.add(key)
  }

  async #lose(change: (objects: Map<string, Buffer>) => void): Promise<void> {
    await this.audit()
    change(this.#bucket.objects)
    this.losses++
    this.#hasChanged = true
    await this.audit()
  }

  async #restore(): Promise<string[]> {
    const random = seededRandom(1)
    const files = new SimulatedDisk(instantClock, random)
    this.giveKeys(files)
    const options = { files, random, keyFile: this.#isEncrypted ? keyFile : undefined }
    const target = asArchive(readerOf(this.#bucket.objects), options)
    const workspace = { engine: new MemoryEngine() }
    const { state } = await replayArchive({ target, workspace, point: { kind: 'latest' } })
    const { keyValues } = await state.range(RangeRequest.create(writtenRange))
    return keyValues.map(({ key }) => String(key))
  }
}
