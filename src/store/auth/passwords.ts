import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { createRequire } from 'node:module'
import { Worker } from 'node:worker_threads'
import { type Claimant, FairBudget } from '../../base/budgets/fair-budget.js'
import { programClient } from '../../base/budgets/fair-queue.js'
import { MetastoreError } from '../../base/errors/errors.js'

interface PasswordOptions extends Claimant {
  /** The size of the request that stays in memory while it waits. */
  readonly requestBytes?: number
}

/** Hashes and verifies passwords with bcrypt. Clients take turns. */
export interface Passwords {
  /** @throws MetastoreError `password-too-long`, `too-many-requests` */
  hash(password: string, options?: PasswordOptions): Promise<string>
  /**
   * Takes the same time whether or not the password matches.
   * @throws MetastoreError `too-many-requests`
   */
  matches(password: string, hash: string, options?: PasswordOptions): Promise<boolean>
  /**
   * Runs another expensive check of a login in the client's turn.
   * @throws MetastoreError `too-many-requests`
   */
  inTurn<Result>(options: PasswordOptions, work: () => Promise<Result>): Promise<Result>
  /** Idempotent. */
  close(): Promise<void>
}

/** bcrypt ignores input beyond this length. */
const maxPasswordBytes = 72
/** Beyond this, only clients that are not waiting yet may join the queue. */
const maxWaitingBytes = 32 * 1024 * 1024
/** Charged for each waiting request on top of its size. */
const requestOverheadBytes = 2048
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

/**
 * Hashes in a dedicated worker thread, started on first use. Hashing on the event loop would block
 * all requests, and in Node's thread pool it would delay WAL I/O.
 */
export class BcryptPasswords implements Passwords {
  readonly #cost: number
  readonly #turns = new FairBudget(1)
  #waitingBytes = 0
  #running: PromiseWithResolvers<string | boolean> | undefined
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

  async hash(password: string, options: PasswordOptions = {}): Promise<string> {
    if (Buffer.byteLength(password) > maxPasswordBytes) {
      throw new MetastoreError('password-too-long')
    }
    return (await this.inTurn(options, () => this.#run({ password, cost: this.#cost }))) as string
  }

  async matches(password: string, hash: string, options: PasswordOptions = {}): Promise<boolean> {
    const digest = createHmac('sha256', this.#digestKey).update(password).digest()
    if (this.#isCached(hash, digest)) return true
    return this.inTurn(options, async () => {
      // After a restart, many clients of one user log in at once. Only the first needs bcrypt.
      if (this.#isCached(hash, digest)) return true
      const isMatch = (await this.#run({ password, hash })) as boolean
      if (isMatch) this.#remember(hash, digest)
      return isMatch
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const worker = this.#worker
    const isIdle = this.#running === undefined
    this.#worker = undefined
    const error = new MetastoreError('server-stopped')
    this.#turns.rejectWaiting(error)
    this.#running?.reject(error)
    if (worker === undefined) return
    if (spareWorkers === undefined) await worker.terminate()
    // A busy worker would deliver its pending results to the next instance.
    else if (isIdle) spareWorkers.push(worker.removeAllListeners())
  }

  #isCached(hash: string, digest: Buffer): boolean {
    const cached = this.#cache.get(hash)
    return cached !== undefined && timingSafeEqual(cached, digest)
  }

  #remember(hash: string, digest: Buffer): void {
    this.#cache.set(hash, digest)
    if (this.#cache.size <= maxCacheEntries) return
    const [oldest] = this.#cache.keys()
    if (oldest !== undefined) this.#cache.delete(oldest)
  }

  async inTurn<Result>(options: PasswordOptions, work: () => Promise<Result>): Promise<Result> {
    const { client = programClient, requestBytes = 0 } = options
    if (this.#waitingBytes >= maxWaitingBytes && this.#turns.isWaiting(client)) {
      throw new MetastoreError('too-many-requests')
    }
    let bytes = requestBytes + requestOverheadBytes
    this.#waitingBytes += bytes
    const endWait = (): void => {
      this.#waitingBytes -= bytes
      bytes = 0
    }
    const start = (): Promise<Result> => {
      endWait()
      return work().finally(() => {
        this.#running = undefined
      })
    }
    return this.#turns.run(1, options, start).finally(endWait)
  }

  #run(task: Task): Promise<string | boolean> {
    if (this.#isClosed) return Promise.reject(new MetastoreError('server-stopped'))
    this.#worker ??= this.#start()
    this.#running = Promise.withResolvers()
    this.#worker?.postMessage(task)
    return this.#running.promise
  }

  #start(): Worker {
    const bcrypt = createRequire(import.meta.url).resolve('bcryptjs')
    const worker =
      spareWorkers?.pop() ?? new Worker(workerCode, { eval: true, workerData: { bcrypt } })
    worker.unref()
    worker.on('message', (result) => this.#running?.resolve(result))
    worker.on('error', (error) => {
      this.#worker = undefined
      this.#running?.reject(error)
    })
    return worker
  }
}
