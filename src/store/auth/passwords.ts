import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { createRequire } from 'node:module'
import { Worker } from 'node:worker_threads'
import { MetastoreError } from '../../base/errors.js'

/** Makes and checks hashes of passwords, as bcrypt does. */
export interface Passwords {
  /** @throws MetastoreError `password-too-long`, `too-many-requests` */
  hash(password: string): Promise<string>
  /** Takes as long for a wrong password as for a right one. @throws MetastoreError `too-many-requests` */
  matches(password: string, hash: string): Promise<boolean>
  /** Idempotent. */
  close(): Promise<void>
}

/** What bcrypt takes into account. */
const maxPasswordBytes = 72
/** Each takes some 50 to 100 ms; whoever comes later than these would wait for seconds. */
const maxWaiting = 64
/** Users whose last log-in is remembered. */
const maxRemembered = 10_000

/** Runs in the worker: one hash after the other. */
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
 * Hashes in a thread of its own: on the event loop a hash would stop all requests for as long as it takes, and in
 * Node's pool of threads it would keep the log from the disk. The thread starts with the first password.
 */
export class BcryptPasswords implements Passwords {
  readonly #cost: number
  readonly #waiting: Waiting[] = []
  /** By hash: what the password was that matched it, as a keyed digest, so that clients log in again at no cost. */
  readonly #remembered = new Map<string, Buffer>()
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
    const remembered = this.#remembered.get(hash)
    if (remembered !== undefined && timingSafeEqual(remembered, digest)) return true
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
    this.#remembered.set(hash, digest)
    if (this.#remembered.size <= maxRemembered) return
    const [oldest] = this.#remembered.keys()
    if (oldest !== undefined) this.#remembered.delete(oldest)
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
