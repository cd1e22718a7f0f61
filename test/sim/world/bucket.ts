import { currentKey } from '../../../src/archive/format/index.js'
import type { ReadOptions, Target, TargetOptions } from '../../../src/archive/target/index.js'
import type { ErrorCode } from '../../../src/base/errors/error-catalogue.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { Random } from '../../../src/base/random.js'
import { type Clock, pause } from '../../../src/base/time/clock.js'
import type { SimulatedProcess } from './process.js'

export const bucketUrl = 's3://simulation/archive'

/** The rate of each fault, per thousand requests. */
export interface BucketConditions {
  /** The request fails and has no effect. */
  readonly failed: number
  /** The request takes effect, and then fails. */
  readonly unconfirmed: number
  /** The request succeeds after up to `slowMs`, even if its sender has died or canceled it. */
  readonly slow: number
  /** The request fails at once, and takes effect up to `slowMs` later. */
  readonly late: number
  /** An upload takes effect a second time, up to `slowMs` later. */
  readonly duplicated: number
  readonly slowMs: number
}

export const reliableBucket: BucketConditions = {
  failed: 0,
  unconfirmed: 0,
  slow: 0,
  late: 0,
  duplicated: 0,
  slowMs: 0,
}

/** An object store that all machines share. Like S3, it is strongly consistent. */
export class SimulatedBucket {
  readonly objects = new Map<string, Buffer>()
  /** Every object ever stored, with its first contents. */
  readonly uploaded = new Map<string, Buffer>()
  /** When each object was last stored. */
  readonly storedMs = new Map<string, number>()
  /** The objects that were replaced with other contents. */
  readonly overwritten: string[] = []
  conditions = reliableBucket
  /** How much longer a snapshot takes to upload than other objects. */
  snapshotUploadMs = 0
  /** How long an upload is delayed. */
  uploadMs: (name: string) => number = (name) => (name.endsWith('.db') ? this.snapshotUploadMs : 0)
  /** Whether all of a machine's requests fail. */
  isUnreachable: (machine: string) => boolean = () => false
  /** Whether a change is rejected, as an upload is if the bucket is full. */
  rejects: (change: 'put' | 'delete', name: string) => boolean = () => false
  /** The error with which a machine fails to read an object, if any. */
  readError: (name: string, machine: string) => ErrorCode | undefined = () => undefined
  /** Whether a machine's listings lack an object, as if it had an older copy of the bucket. */
  hides: (name: string, machine: string) => boolean = () => false
  /** The number of requests from each machine. */
  readonly requests = new Map<string, number>()
  /** Called after an upload or deletion has changed {@link objects}. */
  onChange: (change: 'put' | 'delete', name: string) => void = () => {}
  /** Called when a machine asks for a change, whatever becomes of it. */
  onChangeRequest: (machine: string, change: 'put' | 'delete', name: string) => void = () => {}
  readonly #clock: Clock
  readonly #random: Random

  constructor(clock: Clock, random: Random) {
    this.#clock = clock
    this.#random = random
  }

  get nowMs(): number {
    return this.#clock.nowMs()
  }

  /** Returns the target of a process. */
  connect(machine: string, process: SimulatedProcess): Target {
    const target = targetOf(this.objects, {
      send: (effect, options) => this.#send(machine, process, effect, options),
      put: (name, contents) => {
        this.#store(name, contents)
        if (this.#happens('duplicated')) this.#later(() => this.#store(name, contents))
      },
      delete: (name) => {
        if (this.objects.delete(name)) this.onChange('delete', name)
      },
    })
    const rejected = () => Promise.reject(new MetastoreError('backup-failed', 'rejected'))
    const readable = (name: string) => {
      const code = this.readError(name, machine)
      if (code !== undefined) throw new MetastoreError(code, `cannot read ${target.locate(name)}`)
      return name
    }
    return {
      ...target,
      get: async (name, options) => target.get(readable(name), options),
      list: async (folder, options) =>
        target
          .list(readable(folder), options)
          .then((names) => names.filter((name) => !this.hides(`${folder}/${name}`, machine))),
      size: async (name, options) => target.size(readable(name), options),
      async *stream(name, options) {
        yield* target.stream(readable(name), options)
      },
      put: (...args) => {
        this.onChangeRequest(machine, 'put', args[0])
        if (this.rejects('put', args[0])) return rejected()
        const delayMs = this.uploadMs(args[0])
        if (delayMs === 0) return target.put(...args)
        return pause(process, delayMs).then(() => target.put(...args))
      },
      delete: (...args) => {
        this.onChangeRequest(machine, 'delete', args[0])
        return this.rejects('delete', args[0]) ? rejected() : target.delete(...args)
      },
    }
  }

  #store(name: string, contents: Buffer): void {
    const first = this.uploaded.get(name) ?? contents
    if (!first.equals(contents) && name !== currentKey) this.overwritten.push(name)
    this.uploaded.set(name, first)
    this.objects.set(name, contents)
    this.storedMs.set(name, this.nowMs)
    this.onChange('put', name)
  }

  #send<T>(
    machine: string,
    process: SimulatedProcess,
    effect: () => T,
    { signal }: TargetOptions = {},
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted()
      const abort = () => process.run(() => reject(signal?.reason))
      signal?.addEventListener('abort', abort)
      const handle = () => {
        signal?.removeEventListener('abort', abort)
        const response = this.#handle(machine, effect)
        const error = new MetastoreError('backup-unreachable', `cannot reach ${bucketUrl}`)
        process.run(() => (response === undefined ? reject(error) : resolve(response.result)))
      }
      // A process that was killed runs on until its next wait, but sends nothing.
      if (!process.alive) return
      this.requests.set(machine, (this.requests.get(machine) ?? 0) + 1)
      if (this.#happens('slow')) this.#later(handle)
      else this.#clock.schedule(1 + this.#random.below(20), handle)
    })
  }

  #handle<T>(machine: string, effect: () => T): { result: T } | undefined {
    if (this.isUnreachable(machine) || this.#happens('failed')) return undefined
    if (this.#happens('late')) return void this.#later(effect)
    const result = effect()
    return this.#happens('unconfirmed') ? undefined : { result }
  }

  #happens(fault: Exclude<keyof BucketConditions, 'slowMs'>): boolean {
    return this.#random.below(1000) < this.conditions[fault]
  }

  #later(effect: () => void): void {
    this.#clock.schedule(this.#random.below(this.conditions.slowMs + 1), effect)
  }
}

/** Replaces everything in a bucket, as a mount does, and returns what it held. */
export function swapObjects(
  { objects }: SimulatedBucket,
  contents: Iterable<[string, Buffer]>,
): Map<string, Buffer> {
  const [before, after] = [new Map(objects), [...contents]]
  objects.clear()
  for (const [name, bytes] of after) objects.set(name, bytes)
  return before
}

/** A read-only target that responds at once. */
export function readerOf(objects: ReadonlyMap<string, Buffer>): Target {
  const reject = (name: string) => {
    throw new Error(`a reader tried to change ${name}`)
  }
  return targetOf(objects, { send: async (effect) => effect(), put: reject, delete: reject })
}

interface Connection {
  send<T>(effect: () => T, options: TargetOptions | undefined): Promise<T>
  put(name: string, contents: Buffer): void
  delete(name: string): void
}

function targetOf(objects: ReadonlyMap<string, Buffer>, connection: Connection): Target {
  const locate = (name = '') => (name === '' ? bucketUrl : `${bucketUrl}/${name}`)
  const get = async (name: string, options: ReadOptions = {}) => {
    const { start = 0, length = Number.POSITIVE_INFINITY } = options
    const found = await connection.send(() => objects.get(name), options)
    if (found !== undefined) return Buffer.from(found.subarray(start, start + length))
    throw new MetastoreError('backup-not-found', `cannot read ${locate(name)}: no such object`)
  }
  const namesIn = (folder: string) => {
    const prefix = folder === '' ? '' : `${folder}/`
    const inside = [...objects.keys()].filter((name) => name.startsWith(prefix))
    return [...new Set(inside.map((name) => name.slice(prefix.length).replace(/\/.*/, '')))].sort()
  }
  return {
    locate,
    get,
    async *stream(name, options) {
      yield await get(name, options)
    },
    async put(name, contents, options) {
      const chunks: Buffer[] = []
      for await (const chunk of Symbol.asyncIterator in contents ? contents : [contents]) {
        chunks.push(Buffer.from(chunk))
      }
      await connection.send(() => connection.put(name, Buffer.concat(chunks)), options)
    },
    size: (name, options) => connection.send(() => objects.get(name)?.length, options),
    list: (folder, options) => connection.send(() => namesIn(folder), options),
    delete: (name, options) => connection.send(() => connection.delete(name), options),
    close: () => {},
  }
}
