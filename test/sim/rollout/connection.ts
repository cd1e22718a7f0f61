import { readCanceledError, writeCanceledError } from '../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import {
  type CallOptions,
  RevokedLeases,
  type StoreCalls,
} from '../../../src/client/concurrency/index.js'
import { RemoteWatch, type WatchHost } from '../../../src/client/transport/remote-watch.js'
import type { WatchStream } from '../../../src/store/watch/index.js'
import { KeysService } from '../../../src/wire/generated/services.js'
import { onlyReads } from '../../../src/wire/index.js'
import type { SimulatedProcess } from '../world/process.js'
import type { Server, User } from './server.js'

/** The client's defaults. */
const timeoutMs = 10_000
const firstContactMs = 3000

/** One process's client. Like the real one, it repeats only what is safe, and resumes watches. */
export class Connection implements StoreCalls {
  readonly endpoints = ['simulated:2379']
  wasReached = false
  hasWritten = false
  private readonly identity: { caller: { user: User } }
  private readonly streams = new Map<RemoteWatch, WatchStream | undefined>()
  private readonly revoked: RevokedLeases
  private waiting: (() => void)[] = []
  private isUp: boolean
  /** Counts the disconnects, which lose the messages in flight. */
  private epoch = 0
  private lastArrivalMs = 0

  constructor(
    private readonly server: Server,
    private readonly process: SimulatedProcess,
    user: User,
    private readonly isCut = () => false,
  ) {
    this.identity = { caller: { user } }
    this.revoked = new RevokedLeases(this, process)
    this.isUp = server.isUp && !isCut()
    server.onNetwork.add(this.onNetwork)
  }

  readonly range = (request, options?: CallOptions) => {
    const read = () => this.server.range(request, this.identity)
    return this.request(read, { ...options, repeatable: true }, request.countOnly)
  }

  put(request, options?: CallOptions) {
    return this.write('put', request, options)
  }

  deleteRange(request, options?: CallOptions) {
    return this.write('deleteRange', request, options)
  }

  txn(request, options?: CallOptions) {
    if (!onlyReads(request)) return this.write('txn', request, options)
    const read = () => this.server.store.txn(request, this.identity)
    return this.request(read, { ...options, repeatable: true })
  }

  leaseGrant(request, options?: CallOptions) {
    return this.write('leaseGrant', request, { ...options, repeatable: true })
  }

  leaseRevoke(request, options?: CallOptions) {
    return this.write('leaseRevoke', request, { ...options, repeatable: true })
  }

  keepRevoked(lease: bigint): void {
    this.revoked.add(lease)
  }

  leaseKeepAlive(request, options?: CallOptions) {
    const renew = () => this.server.store.leaseKeepAlive(request, this.identity)
    return this.request(renew, { ...options, repeatable: true }, true)
  }

  call(method, request, options?: CallOptions) {
    this.hasWritten ||= method.path === KeysService.import.path
    const serve = () => this.server.call(method, method.request.create(request), this.identity)
    return this.request(serve, options)
  }

  watch(listener): RemoteWatch {
    return new RemoteWatch(this.host, listener, () => {})
  }

  /** The process has exited. Its requests in flight still take effect. */
  close(): void {
    this.server.onNetwork.delete(this.onNetwork)
    for (const stream of this.streams.values()) stream?.close()
  }

  private write(name: string, request, options?: CallOptions) {
    const { server } = this
    return this.request(() => {
      server.writes++
      this.hasWritten = true
      return server.store[name](request, { ...this.identity, reason: options?.reason })
    }, options)
  }

  /** `isRoutine` spares the regular checks and renewals their latency, which saves CPU time. */
  private request<T>(serve: () => Promise<T>, options: CallOptions = {}, isRoutine = false) {
    const { signal, repeatable } = options
    if (isRoutine && this.isUp && this.process.alive && !signal?.aborted) return serve()
    return new Promise<T>((resolve, reject) => {
      let isSettled = false
      const settle = (finish: () => void) => {
        isSettled = true
        timer.cancel()
        signal?.removeEventListener('abort', abort)
        finish()
      }
      const fail = (error: unknown) => settle(() => reject(error))
      const abort = () => fail((repeatable ? readCanceledError : writeCanceledError)(signal.reason))
      const timer = this.process.schedule(
        this.wasReached || this.isUp ? timeoutMs : firstContactMs,
        () => fail(new MetastoreError('unreachable')),
      )
      const attempt = () => {
        if (isSettled || !this.process.alive) return
        if (!this.isUp) return void this.waiting.push(attempt)
        this.wasReached = true
        const lose = repeatable ? repeat : () => fail(new MetastoreError('connection-lost'))
        const { epoch } = this
        const respond = (finish: () => void) => this.deliver(epoch, () => settle(finish), lose)
        this.server.clock.schedule(this.latencyMs(), () => {
          if (epoch !== this.epoch) return this.process.run(lose)
          serve().then(
            (response) => respond(() => resolve(response)),
            (error) => respond(() => reject(error)),
          )
        })
      }
      const repeat = () => {
        if (!isSettled) options.onRetry?.()
        attempt()
      }
      if (signal?.aborted) return abort()
      signal?.addEventListener('abort', abort)
      attempt()
    })
  }

  /** Messages arrive in order. */
  private deliver(epoch: number, receive: () => void, lose = () => {}): void {
    const nowMs = this.server.clock.nowMs()
    this.lastArrivalMs = Math.max(this.lastArrivalMs + 0.001, nowMs + this.latencyMs())
    this.process.schedule(this.lastArrivalMs - nowMs, () =>
      epoch === this.epoch ? receive() : lose(),
    )
  }

  private latencyMs(): number {
    const { random } = this.server
    return 1 + random.below(random.below(50) === 0 ? 100 : 8)
  }

  private readonly host: WatchHost = {
    start: (watch) => {
      this.host.suspend(watch)
      if (!this.isUp || !this.process.alive) return
      const { epoch } = this
      const send = (response) => {
        this.deliver(epoch, () => watch.receive(response, 0))
        return true
      }
      const stream = this.server.store.watch({ send }, this.identity)
      this.streams.set(watch, stream)
      stream.create(watch.request)
    },
    suspend: (watch) => {
      this.streams.get(watch)?.close()
      this.streams.set(watch, undefined)
    },
    requestProgress: (watch) => this.streams.get(watch)?.requestProgress(),
    remove: (watch) => {
      this.streams.get(watch)?.close()
      this.streams.delete(watch)
    },
  }

  private readonly onNetwork = (): void => {
    const isUp = this.server.isUp && !this.isCut()
    if (!isUp && this.isUp) this.disconnect()
    if (!isUp || this.isUp) return
    this.process.schedule(this.server.random.below(1000), () => {
      if (this.isUp || !this.server.isUp || this.isCut()) return
      this.isUp = true
      for (const watch of [...this.streams.keys()]) this.host.start(watch)
      for (const attempt of this.waiting.splice(0)) attempt()
    })
  }

  private disconnect(): void {
    this.isUp = false
    this.epoch++
    for (const watch of [...this.streams.keys()]) this.host.suspend(watch)
    for (const watch of [...this.streams.keys()]) watch.interrupted()
    this.revoked.recheck()
  }
}
