import { packagePath } from '../../src/base/disk/package-files.js'
import { silentLogger } from '../../src/base/logging/logger.js'
import { systemClock } from '../../src/base/time/clock.js'
import { Http2Host } from '../../src/net/rpc/http2-host.js'
import { IoThreads } from '../../src/net/threads/main/io-threads.js'

/** A built-in host with its own I/O threads, which run the last build. */
export class ThreadedHost extends Http2Host {
  readonly #threads: IoThreads
  readonly #started: Promise<void>
  #closed: Promise<void> | undefined

  constructor(options, count: number) {
    const threads = new IoThreads(options.restartClock ?? systemClock)
    const offload = threads.offload({ grpc: true, web: options.webSettings !== undefined })
    super({ ...options, clock: systemClock, offload })
    const numbers = Object.entries(options).filter(([, value]) => typeof value === 'number')
    this.#threads = threads
    this.#started = threads.start(count, {
      script: packagePath('dist', 'io-thread.js'),
      calls: this.callStarter,
      http2: { ...Object.fromEntries(numbers), hasMemoryBudget: 'responseMemory' in options },
      onWrongProtocol() {},
      logger: { ...silentLogger, warn: rethrow },
      ...options,
    })
  }

  override async bind(host, port, tls?) {
    await this.#started
    return super.bind(host, port, tls)
  }

  override async bindSocket(path, tls?) {
    await this.#started
    return super.bindSocket(path, tls)
  }

  override close(options) {
    this.#closed ??= Promise.all([super.close(options), this.#started]).then(() =>
      this.#threads.close(),
    )
    return this.#closed
  }
}

/** A test must not pass on the main thread because its threads failed to start. */
function rethrow(_message, { error }) {
  throw error
}
