import type { Clock } from '../../../src/base/time/clock.js'
import { type ClientConnection, ClientContext } from '../../../src/client/context.js'
import { textValues } from '../../../src/client/values.js'
import { Config, type ConfigOptions } from '../../../src/settings/config/config.js'
import type { ConfigHost } from '../../../src/settings/config/config-host.js'
import type { Identity } from '../../../src/settings/source/reporter.js'
import type { CacheStorage } from '../../../src/settings/source/snapshot-cache.js'
import type { Connection } from './connection.js'

interface Machine {
  readonly clock: Clock
  readonly identity: Identity
  readonly cache?: CacheStorage
  warn(message: string): void
}

/** The real one would keep the simulator alive after a simulated kill. */
const processRef = { during: <T>(work: T) => work, ref() {}, unref() {} }

const anything = { '~standard': { version: 1, vendor: 'sim', validate: (value) => ({ value }) } }

/** Runs the real `client.config` in a simulated process. */
export class NodeProcess implements ConfigHost {
  /** `process.exitCode` */
  code = 0
  private readonly idleListeners = new Set<(code: number) => void>()
  private readonly stopObservers = new Set<{ listener(): Promise<void>; isUrgent: boolean }>()

  constructor(private readonly machine: Machine) {}

  config(calls: Connection, prefixes: string[], options: ConfigOptions, schema = anything) {
    const { clock, cache } = this.machine
    const connection = { calls, clock, processRef }
    const context = new ClientContext(connection as unknown as ClientConnection, textValues)
    return Config.open(context, prefixes, schema, { cacheFile: cache?.path, ...options }, this)
  }

  /** Emits `beforeExit`. */
  idle(): void {
    for (const listener of [...this.idleListeners]) listener(this.code)
  }

  /** Emits SIGTERM. A process without a handler exits once this resolves. */
  async signal(isHandled = true): Promise<void> {
    const observers = [...this.stopObservers].filter(({ isUrgent }) => isHandled || isUrgent)
    await Promise.all(observers.map(({ listener }) => listener()))
  }

  readonly onStop = (listener: () => Promise<void>) => {
    const observer = { listener, isUrgent: false }
    this.stopObservers.add(observer)
    return {
      setUrgent: (isUrgent: boolean) => void Object.assign(observer, { isUrgent }),
      close: () => void this.stopObservers.delete(observer),
    }
  }
  readonly cacheAt = () => this.machine.cache
  readonly newIdentity = () => this.machine.identity
  readonly warn = (message: string) => this.machine.warn(message)
  readonly exitCode = () => this.code
  readonly onIdle = (listener: (code: number) => void) => {
    this.idleListeners.add(listener)
    return () => void this.idleListeners.delete(listener)
  }
}
