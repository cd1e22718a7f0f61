import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { createRequire } from 'node:module'
import { Worker } from 'node:worker_threads'
import { MetastoreError } from '../../base/errors.js'

/** Hashes and verifies passwords with bcrypt. */
export interface Passwords {
  /** @throws MetastoreError `password-too-long`, `too-many-requests` */
  hash(password: string): Promise<string>
  /**
   * Takes the same time whether or not the password matches.
   * @throws MetastoreError `too-many-requests`
   */
  matches(password: string, hash: string): Promise<boolean>
  /** Idempotent. */
  close(): Promise<void>
}

/** bcrypt ignores input beyond this length. */
const maxPasswordBytes = 72
/** Each hash takes 50 to 100 ms, so a longer queue would mean waits of several seconds. */
const maxWaiting = 64
/** Size of the cache of successful logins. */
const maxCacheEntries = 10_000

/** Worker source. Processes one task at a time. */
const workerCode = `
const { parentPort, workerData } = require('node:worker_threads')
const bcrypt = require(workerData.bcrypt)
parentPort.on('message', ({ password, hash, cost }) => {
  parentPort.postMessage(
    hash === undefined ? bcrypt.hashSync(password, cost) : bcrypt.compareSync(password, hash),
  )
})`

/**
 * Bun 1.3 crashes when the process exits after this worker was terminated. There, a closed instance
 * leaves its worker, which is unreferenced, for the next instance to reuse.
 */
const spareWorkers: Worker[] | undefined = process.versions.bun === undefined ? undefined : []

type Task = { readonly password: string } & ({ readonly hash: string } | { readonly cost: number })

interface Waiting {
  readonly resolve: (result: string | boolean) => void
  readonly reject: (error: unknown) => void
}

/**
 * Hashes in a dedicated worker thread, started on first use. Hashing on the event loop would block
 * all requests, and in Node's thread pool it would delay WAL I/O.
 */
export class BcryptPasswords implements Passwords {
  readonly #cost: number
  readonly #waiting: Waiting[] = []
  /**
   * Maps a hash to the keyed digest of the password that matched it, so that repeated logins skip
   * bcrypt.
   */
  readonly #cache = new Map<string, Buffer>()
  readonly #digestKey = randomBytes(32)
  #worker: Worker | undefined
  #isClosed = false

  constructor(cost: number) {
    this.#cost = cost
  }

  async hash(password: string): Promise<string> {
    if (Buffer.byteLength(password) > maxPasswordBytes) {
      throw new MetastoreError('password-too-long')
    }
    return (await this.#run({ password, cost: this.#cost })) as string
  }

  async matches(password: string, hash: string): Promise<boolean> {
    const digest = createHmac('sha256', this.#digestKey).update(password).digest()
    const cache = this.#cache.get(hash)
    if (cache !== undefined && timingSafeEqual(cache, digest)) return true
    const isMatch = (await this.#run({ password, hash })) as boolean
    if (isMatch) this.#remember(hash, digest)
    return isMatch
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const worker = this.#worker
    const isIdle = this.#waiting.length === 0
    this.#worker = undefined
    this.#fail(new MetastoreError('server-stopped'))
    if (worker === undefined) return
    if (spareWorkers === undefined) await worker.terminate()
    // A busy worker would deliver its pending results to the next instance.
    else if (isIdle) spareWorkers.push(worker.removeAllListeners())
  }

  #remember(hash: string, digest: Buffer): void {
    this.#cache.set(hash, digest)
    if (this.#cache.size <= maxCacheEntries) return
    const [oldest] = this.#cache.keys()
    if (oldest !== undefined) this.#cache.delete(oldest)
  }

  #run(task: Task): Promise<string | boolean> {
    if (this.#isClosed) return Promise.reject(new MetastoreError('server-stopped'))
    if (this.#waiting.length >= maxWaiting) {
      return Promise.reject(new MetastoreError('too-many-requests'))
    }
    this.#worker ??= this.#start()
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject })
      this.#worker?.postMessage(task)
    })
  }

  #start(): Worker {
    const bcrypt = createRequire(import.meta.url).resolve('bcryptjs')
    const worker =
      spareWorkers?.pop() ?? new Worker(workerCode, { eval: true, workerData: { bcrypt } })
    worker.unref()
    worker.on('message', (result) => this.#waiting.shift()?.resolve(result))
    worker.on('error', (error) => {
      this.#worker = undefined
      this.#fail(error)
    })
    return worker
  }

  #fail(error: unknown): void {
    for (const { reject } of this.#waiting.splice(0)) reject(error)
  }
}
