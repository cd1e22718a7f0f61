import { dirname } from 'node:path'
import {
  closeQuietly,
  type DiskSpace,
  type FileHandle,
  type FileSystem,
} from '../../src/base/disk/file-system.js'
import type { Random } from '../../src/base/random.js'
import type { Clock } from '../../src/base/time/clock.js'
import { SimulatedFile } from './simulated-file.js'

type Node = SimulatedFile | 'directory'

/** An atomic change to the entries of one directory, such as a rename. */
interface NameChange {
  readonly removed: string | undefined
  readonly added: string | undefined
  readonly node: Node
}

/** Files and directories by path, parents first. */
export type DiskCopy = ReadonlyMap<string, Buffer | 'directory'>

type DiskOperation = 'write' | 'sync' | 'open' | 'rename' | 'sync-directory'

/**
 * A disk that loses unsynced data. On power loss, each unsynced write persists, vanishes or tears
 * at sector boundaries, and each directory keeps a prefix of its pending changes.
 */
export class SimulatedDisk implements FileSystem {
  /** The limit on the total size of all files. Writes beyond it fail with `ENOSPC`. */
  capacityBytes = Number.POSITIVE_INFINITY
  /** Called before every operation. If it returns an error, the operation fails with it. */
  failure: (operation: DiskOperation, path: string) => Error | undefined = () => undefined
  /** Like {@link failure}, for opens and reads only. */
  readFailure: (path: string) => Error | undefined = () => undefined
  /** While set, syncs block until it resolves. */
  hung: Promise<void> | undefined
  /** Whether a power loss may flip a bit in an unsynced sector. */
  flipsBits = false
  /** Counts writes, syncs and changes to names, so that a test can crash after each. */
  changes = 0
  /** Every completed operation, for tests that check ordering. */
  readonly trace: string[] = []
  /** Called for every completed operation. */
  note: (line: string) => void = (line) => void this.trace.push(line)
  private seen = new Map<string, Node>([['/', 'directory']])
  private stored = new Map<string, Node>([['/', 'directory']])
  private unsynced = new Map<string, NameChange[]>()
  private writeCount = 0
  private underWay = new Set<() => void>()

  constructor(
    private clock: Clock,
    private readonly random: Random,
  ) {}

  /** Hands the disk to a new process. The previous one must have stopped. */
  handTo(clock: Clock): void {
    this.clock = clock
  }

  async list(directory: string): Promise<string[]> {
    await this.wait()
    if (this.seen.get(directory) !== 'directory') throw failed('ENOENT', directory)
    const start = directory === '/' ? '/' : `${directory}/`
    const inside = [...this.seen.keys()].filter((path) => path !== '/' && path.startsWith(start))
    const names = inside.map((path) => path.slice(start.length))
    return names.filter((name) => !name.includes('/')).sort()
  }

  /** Takes no simulated time, so that measuring does not change a seed's schedule. */
  async space(): Promise<DiskSpace> {
    const totalBytes = this.capacityBytes
    return { totalBytes, freeBytes: Math.max(0, totalBytes - this.usedBytes) }
  }

  async exists(path: string): Promise<boolean> {
    await this.wait()
    return this.seen.has(path)
  }

  async makeDirectory(directory: string): Promise<void> {
    await this.wait()
    const missing: string[] = []
    for (let at = directory; !this.seen.has(at); at = dirname(at)) missing.unshift(at)
    for (const path of missing) {
      // A power loss must not bring the entries of a removed directory back into its successor.
      this.persist((changed) => isWithin(changed, path))
      this.change({ removed: undefined, added: path, node: 'directory' })
    }
  }

  async open(path: string, mode: 'read' | 'read-write' | 'create'): Promise<FileHandle> {
    await this.wait()
    this.checkRead(path)
    this.check('open', path)
    const found = this.seen.get(path)
    if (mode === 'create') {
      if (found !== undefined) throw failed('EEXIST', path)
      if (this.usedBytes >= this.capacityBytes) throw failed('ENOSPC', path)
      const file = new SimulatedFile()
      this.change({ removed: undefined, added: path, node: file })
      return this.handle(file, path)
    }
    if (found === undefined || found === 'directory') throw failed('ENOENT', path)
    return this.handle(found, path)
  }

  async rename(from: string, to: string): Promise<void> {
    await this.wait()
    this.check('rename', to)
    const node = this.seen.get(from)
    if (node === undefined) throw failed('ENOENT', from)
    if (node === 'directory' || dirname(from) !== dirname(to)) this.move(from, to)
    else this.change({ removed: from, added: to, node })
  }

  /** As in a journal, the move is atomic and follows all earlier changes to the names involved. */
  private move(from: string, to: string): void {
    if (this.seen.get(dirname(to)) !== 'directory') throw failed('ENOENT', to)
    // As in POSIX, a directory can replace an empty one.
    if (this.seen.get(to) === 'directory') {
      if (this.seen.get(from) !== 'directory') throw failed('EISDIR', to)
      if ([...this.seen.keys()].some((path) => dirname(path) === to)) throw failed('ENOTEMPTY', to)
    }
    this.persist((directory) =>
      [from, to].some((at) => isWithin(directory, at) || isWithin(at, directory)),
    )
    for (const names of [this.seen, this.stored]) {
      for (const [path, node] of [...names]) {
        if (isWithin(path, from))
          apply(names, { removed: path, added: to + path.slice(from.length), node })
      }
    }
  }

  private persist(isInvolved: (directory: string) => boolean): void {
    for (const [directory, changes] of this.unsynced) {
      if (!isInvolved(directory)) continue
      for (const change of changes) apply(this.stored, change)
      this.unsynced.delete(directory)
    }
  }

  async remove(path: string): Promise<void> {
    await this.wait()
    for (const [inside, node] of [...this.seen].reverse()) {
      const within = inside === path || inside.startsWith(`${path}/`)
      if (within) this.change({ removed: inside, added: undefined, node })
    }
  }

  async syncDirectory(directory: string): Promise<void> {
    await this.wait()
    this.check('sync-directory', directory)
    for (const change of this.unsynced.get(directory) ?? []) apply(this.stored, change)
    this.unsynced.delete(directory)
  }

  /**
   * Simulates a process crash, which preserves the page cache. Old handles must no longer be used.
   */
  endProcess(): void {
    for (const carryOut of this.underWay) if (this.random.below(2) === 0) carryOut()
    this.underWay.clear()
  }

  /** Simulates a power loss. */
  losePower(): void {
    this.endProcess()
    for (const changes of this.unsynced.values()) {
      for (const change of changes.slice(0, this.random.below(changes.length + 1))) {
        apply(this.stored, change)
      }
    }
    this.unsynced.clear()
    for (const path of this.stored.keys()) {
      for (let at = path; at !== '/'; at = dirname(at)) {
        if (!this.stored.has(dirname(at))) this.stored.delete(path)
      }
    }
    for (const node of this.stored.values())
      if (node !== 'directory') node.losePower(this.random, this.flipsBits)
    this.seen = new Map(this.stored)
  }

  /**
   * Reverts the bit flips since the last {@link acceptBitFlips}. Returns false if there were none.
   */
  undoBitFlips(): boolean {
    let mended = false
    for (const node of this.seen.values()) {
      if (node !== 'directory' && node.undoBitFlips()) mended = true
    }
    return mended
  }

  acceptBitFlips(): void {
    for (const node of this.seen.values()) if (node !== 'directory') node.acceptBitFlips()
  }

  /** Like {@link exists}, in no simulated time. */
  has(path: string): boolean {
    return this.seen.has(path)
  }

  /** Returns the file at `path`, as a process sees it. */
  file(path: string): SimulatedFile {
    const node = this.seen.get(path)
    if (node === undefined || node === 'directory') throw failed('ENOENT', path)
    return node
  }

  /** The paths of all files under a directory, sorted. */
  filesUnder(directory: string): string[] {
    const files = [...this.seen].filter(([, node]) => node !== 'directory').map(([path]) => path)
    return files.filter((path) => isWithin(path, directory)).sort()
  }

  /** Copies a file or directory tree atomically, as a file system snapshot does. */
  copy(root: string): DiskCopy {
    const inside = [...this.seen].filter(([path]) => isWithin(path, root))
    return new Map(
      inside.map(([path, node]) => [path, node === 'directory' ? node : node.read(node.size, 0)]),
    )
  }

  /** Durably removes a file or directory tree, without the process's involvement. */
  erase(root: string): void {
    for (const names of [this.seen, this.stored]) {
      for (const path of names.keys()) if (isWithin(path, root)) names.delete(path)
    }
    const outside = (path: string | undefined) =>
      path !== undefined && isWithin(path, root) ? undefined : path
    for (const [directory, changes] of this.unsynced) {
      const kept = changes.map(({ removed, added, node }) => {
        return { removed: outside(removed), added: outside(added), node }
      })
      this.unsynced.set(directory, kept)
    }
  }

  /** Durably replaces a file or directory tree with its contents in `copy`. */
  restore(root: string, copy: DiskCopy): void {
    this.erase(root)
    for (const [path, content] of copy) {
      if (!isWithin(path, root)) continue
      const node = content === 'directory' ? content : syncedFile(content)
      this.seen.set(path, node)
      this.stored.set(path, node)
    }
  }

  get usedBytes(): number {
    let sum = 0
    for (const node of this.seen.values()) if (node !== 'directory') sum += node.size
    return sum
  }

  private handle(file: SimulatedFile, path: string): FileHandle {
    const write = async (bytes: Uint8Array, position: number): Promise<void> => {
      const carryOut = () => file.write(bytes, position)
      file.modifiedMs = ++this.writeCount
      this.underWay.add(carryOut)
      await this.wait()
      this.underWay.delete(carryOut)
      this.check('write', path)
      const growth = Math.max(0, position + bytes.length - file.size)
      if (growth > 0 && this.usedBytes + growth > this.capacityBytes) throw failed('ENOSPC', path)
      carryOut()
    }
    const sync = async (): Promise<void> => {
      await this.wait()
      await this.hung
      try {
        this.check('sync', path)
      } catch (error) {
        file.forgetUnsynced(this.random)
        throw error
      }
      file.sync()
    }
    return {
      write,
      sync,
      writeSynced: async (bytes, position) => {
        await write(bytes, position)
        await sync()
      },
      read: async (length, position) => {
        await this.wait()
        this.checkRead(path)
        return file.read(length, position)
      },
      size: async () => file.size,
      truncate: async (length) => {
        await this.wait()
        file.truncate(length)
      },
      close: async () => {},
      [Symbol.asyncDispose]: closeQuietly,
    }
  }

  private change(change: NameChange): void {
    this.changes++
    apply(this.seen, change)
    const directory = dirname(change.added ?? change.removed ?? '/')
    const changes = this.unsynced.get(directory) ?? []
    changes.push(change)
    this.unsynced.set(directory, changes)
  }

  private checkRead(path: string): void {
    const error = this.readFailure(path)
    if (error !== undefined) throw error
  }

  private check(operation: DiskOperation, path: string): void {
    const error = this.failure(operation, path)
    if (error !== undefined) throw error
    if (operation !== 'open') this.changes++
    this.note(`${operation} ${path}`)
  }

  private wait(): Promise<void> {
    return new Promise((resolve) => {
      this.clock.schedule((1 + this.random.below(20)) / 10, resolve)
    })
  }
}

/** Creates an error in the form of a Node.js system error. */
export function failed(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code })
}

function isWithin(path: string, root: string): boolean {
  return path === root || path.startsWith(`${root}/`)
}

function syncedFile(content: Buffer): SimulatedFile {
  const file = new SimulatedFile()
  file.write(content, 0)
  file.sync()
  return file
}

function apply(names: Map<string, Node>, { removed, added, node }: NameChange): void {
  if (removed !== undefined) names.delete(removed)
  if (added !== undefined) names.set(added, node)
}
