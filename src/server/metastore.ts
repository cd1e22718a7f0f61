import '../base/text-globals.js'
import { resolve } from 'node:path'
import * as v from 'valibot'
import { endpointOf } from '../base/address.js'
import { systemClock } from '../base/clock.js'
import { isLoggerOption, type LoggerOption, toLogger } from '../base/logger-adapter.js'
import { ProcessRef, withProcessRef } from '../base/process-ref.js'
import { type Client, textClient } from '../client/index.js'
import { CheckedStore } from '../embedded/checked-store.js'
import type { EmbeddedStore } from '../embedded/embedded-store.js'
import type { ReplicatedStore } from '../store/index.js'
import { type AuthOptions, authOptionsSchema, checkRoles, turnOnAuth } from './auth-options.js'
import { maxMessageBytes } from './client-host.js'
import {
  configurationError,
  deprecatedSettings,
  deprecationWarning,
  type MemberConfiguration,
  type RawValue,
  resolveConfiguration,
  type SettingName,
} from './configuration/index.js'
import { Member, type MemberOverrides } from './member.js'
import { type Seed, SeedData } from './seed.js'
import { clockUserOf, TestClock } from './test-clock.js'

/** The options of a server in this process. All of them are optional. */
export interface MetastoreOptions {
  /** An IP address or `localhost`. Default: `127.0.0.1`. */
  readonly host?: string
  /** 0 to 65535. Default: 0, which takes any free port. */
  readonly port?: number
  /** Default: `level` with a data directory, `memory` without. */
  readonly engine?: 'memory' | 'level'
  /** Created if it does not exist. Default: none, and all data is lost at {@link Metastore.close}. */
  readonly dataDirectory?: string
  /** Default: `default`. */
  readonly name?: string
  /**
   * The founding members of a cluster: for each name the URL at which the other members reach it, such as
   * `http://10.0.0.1:2380`, or several, separated by commas. {@link name} says which of them this member is. Ignored
   * when there is data. Default: this member alone, which then does not listen for others.
   */
  readonly initialCluster?: Readonly<Record<string, string>>
  /** Makes the ids of clusters with the same URLs differ. Default: `etcd-cluster`. */
  readonly initialClusterToken?: string
  /** URLs at which to listen for other members. Default: this member's URLs in {@link initialCluster}. */
  readonly listenPeerUrls?: string
  /** After this time the start ends and clients are served, even if the cluster has no leader yet. Default: 5,000. */
  readonly waitClusterReadyTimeoutMs?: number
  /** 1 to 10,000. Default: 100. */
  readonly heartbeatIntervalMs?: number
  /** At least five heartbeat intervals, at most 50,000. Default: 1,000. */
  readonly electionTimeoutMs?: number
  /** Time between the progress notifications of an idle watch. Default: 10 minutes. */
  readonly watchProgressIntervalMs?: number
  /** What {@link autoCompactionRetention} counts. Default: `periodic`. */
  readonly autoCompactionMode?: 'periodic' | 'revision'
  /** History to keep: a duration such as `30m` or a number of hours, or of revisions. Default: all. */
  readonly autoCompactionRetention?: string
  /** The most operations in each list of a transaction. Default: 128. */
  readonly maxTxnOps?: number
  /** The size of the largest request that writes. Default: 1.5 MiB. */
  readonly maxRequestBytes?: number
  /**
   * How much may be stored. Each version of a key counts with 256 bytes, its key and its value until it is compacted,
   * each lease with 64 bytes. A write that would exceed the quota fails with `no-space`, and so do all further writes
   * that add data, until there is room again. Default: 0, no limit.
   */
  readonly quotaBytes?: number
  /**
   * Whether the alarm of a full quota ends when there is room again. False: somebody has to end it, as in etcd.
   * Default: true.
   */
  readonly quotaAlarmClears?: boolean
  /** Serves clients over TLS alone. The files may be replaced while it runs. Default: plain text. */
  readonly tls?: {
    /** Certificate, as PEM. */
    readonly certFile: string
    readonly keyFile: string
    /** Authorities, as PEM. With it, clients have to show a certificate that one of them has signed. */
    readonly trustedCaFile?: string
  }
  /**
   * Turns authentication on, with these users and roles. Later starts change nothing, as long as it is on. The client and
   * the store of {@link Metastore} may do everything.
   */
  readonly auth?: AuthOptions
  /** The gRPC server: metastore's own, which is faster, or the one of the package grpc-js. Default: `own`. */
  readonly grpcServer?: 'own' | 'grpc-js'
  /** Memory for the keys and values that were written or read last; 0: none. Default: 64 MiB. */
  readonly rowCacheBytes?: number
  /** @deprecated Has no effect. Use {@link rowCacheBytes}. */
  readonly rangeCacheBytes?: number
  /** @deprecated Has no effect. Use {@link rowCacheBytes}. */
  readonly rangeCacheFileBytes?: number
  /** @deprecated Has no effect. Use {@link rowCacheBytes}. */
  readonly keyFactsBytes?: number
  /**
   * Further client connections are closed. Set it if the program needs many file descriptors itself. Default: 0, as many
   * as the descriptor limit allows after a reserve for storage and peers.
   */
  readonly maxClientConnections?: number
  /**
   * Keys and values that a new server contains, also after each {@link Metastore.reset}. Text and bytes are stored as
   * they are, anything else as JSON. They are written at one revision if they fit into one transaction. Ignored when
   * there is data.
   */
  readonly seed?: Seed
  /** Measures the time that leases have left. Default: the system's clock. */
  readonly clock?: TestClock
  /** `console`, a pino logger or a `Logger`. Default: nothing is logged. */
  readonly logger?: LoggerOption
  /** Called once when the server cannot go on, for example because its disk failed. The server then closes itself. */
  readonly onFatal?: (error: Error) => void
}

const schema = v.strictObject({
  host: v.optional(v.string()),
  port: v.optional(v.number()),
  engine: v.optional(v.string()),
  dataDirectory: v.optional(v.pipe(v.string(), v.nonEmpty())),
  name: v.optional(v.string()),
  initialCluster: v.optional(v.record(v.string(), v.string())),
  initialClusterToken: v.optional(v.string()),
  listenPeerUrls: v.optional(v.string()),
  waitClusterReadyTimeoutMs: v.optional(v.number()),
  heartbeatIntervalMs: v.optional(v.number()),
  electionTimeoutMs: v.optional(v.number()),
  watchProgressIntervalMs: v.optional(v.number()),
  autoCompactionMode: v.optional(v.string()),
  autoCompactionRetention: v.optional(v.string()),
  maxTxnOps: v.optional(v.number()),
  maxRequestBytes: v.optional(v.number()),
  quotaBytes: v.optional(v.pipe(v.number(), v.minValue(0))),
  quotaAlarmClears: v.optional(v.boolean()),
  rowCacheBytes: v.optional(v.number()),
  rangeCacheBytes: v.optional(v.number()),
  rangeCacheFileBytes: v.optional(v.number()),
  keyFactsBytes: v.optional(v.number()),
  maxClientConnections: v.optional(v.number()),
  tls: v.optional(
    v.strictObject({
      certFile: v.pipe(v.string(), v.nonEmpty()),
      keyFile: v.pipe(v.string(), v.nonEmpty()),
      trustedCaFile: v.optional(v.pipe(v.string(), v.nonEmpty())),
    }),
  ),
  auth: v.optional(authOptionsSchema),
  grpcServer: v.optional(v.string()),
  seed: v.optional(v.record(v.string(), v.unknown())),
  clock: v.optional(v.instance(TestClock, 'must be a TestClock')),
  logger: v.optional(
    v.custom<LoggerOption>(
      isLoggerOption,
      'must be console, a pino logger or an object with debug, info, warn and error methods',
    ),
  ),
  onFatal: v.optional(v.function()),
})

/**
 * Checks options by the rules of the command line.
 * @internal
 * @throws MetastoreError `configuration-invalid`, naming the option
 */
export function configurationFrom(options: MetastoreOptions): MemberConfiguration {
  const parsed = v.safeParse(schema, options, { abortEarly: true })
  if (!parsed.success) {
    const [issue] = parsed.issues
    const problem = issue.expected === 'never' ? 'unknown option' : issue.message
    throw configurationError(`${v.getDotPath(issue) ?? 'options'}: ${problem}`)
  }
  const { dataDirectory, host = '127.0.0.1', port = 0 } = parsed.output
  const engine = options.engine ?? (dataDirectory === undefined ? 'memory' : 'level')
  if (engine === 'level' && dataDirectory === undefined) {
    throw configurationError('engine: "level" requires a dataDirectory')
  }
  const { tls, auth } = options
  if (auth !== undefined) checkRoles(auth)
  const url = `${tls === undefined ? 'http' : 'https'}://${endpointOf({ host, port })}`
  const texts: readonly OptionText[] = [
    ['engine', 'engine', engine],
    ['name', 'name', options.name],
    ['listen-client-urls', 'host and port', url],
    ...clusterTexts(options),
    ['heartbeat-interval', 'heartbeatIntervalMs', options.heartbeatIntervalMs?.toString()],
    ['election-timeout', 'electionTimeoutMs', options.electionTimeoutMs?.toString()],
    [
      'watch-progress-notify-interval',
      'watchProgressIntervalMs',
      milliseconds(options.watchProgressIntervalMs),
    ],
    ['auto-compaction-mode', 'autoCompactionMode', options.autoCompactionMode],
    ['auto-compaction-retention', 'autoCompactionRetention', options.autoCompactionRetention],
    ['max-txn-ops', 'maxTxnOps', options.maxTxnOps?.toString()],
    ['max-request-bytes', 'maxRequestBytes', options.maxRequestBytes?.toString()],
    ['quota-backend-bytes', 'quotaBytes', options.quotaBytes?.toString()],
    ['quota-alarm-clears', 'quotaAlarmClears', options.quotaAlarmClears?.toString()],
    ['row-cache-bytes', 'rowCacheBytes', options.rowCacheBytes?.toString()],
    ['max-client-connections', 'maxClientConnections', options.maxClientConnections?.toString()],
    ['grpc-server', 'grpcServer', options.grpcServer],
    ['bcrypt-cost', 'auth.bcryptCost', auth?.bcryptCost?.toString()],
    ['cert-file', 'tls.certFile', tls?.certFile],
    ['key-file', 'tls.keyFile', tls?.keyFile],
    ['trusted-ca-file', 'tls.trustedCaFile', tls?.trustedCaFile],
  ]
  const raw = new Map<SettingName, RawValue>()
  for (const [name, origin, text] of texts) if (text !== undefined) raw.set(name, { origin, text })
  return {
    ...resolveConfiguration(raw),
    dataDirectory: dataDirectory === undefined ? undefined : resolve(dataDirectory),
  }
}

/** A setting, the option it comes from, and its text. */
type OptionText = readonly [SettingName, string, string | undefined]

function clusterTexts(options: MetastoreOptions): OptionText[] {
  const { initialCluster = {}, name = 'default' } = options
  const members = Object.entries(initialCluster)
  const founders = members.flatMap(([member, urls]) =>
    urls.split(',').map((url) => `${member}=${url.trim()}`),
  )
  const own = Object.hasOwn(initialCluster, name) ? initialCluster[name] : undefined
  return [
    ['initial-cluster', 'initialCluster', members.length === 0 ? undefined : founders.join(',')],
    ['initial-advertise-peer-urls', 'initialCluster', own],
    ['initial-cluster-token', 'initialClusterToken', options.initialClusterToken],
    ['listen-peer-urls', 'listenPeerUrls', options.listenPeerUrls ?? own],
    [
      'wait-cluster-ready-timeout',
      'waitClusterReadyTimeoutMs',
      milliseconds(options.waitClusterReadyTimeoutMs),
    ],
  ]
}

/** Without a logger, uses Node's deprecation warnings, which `--no-deprecation` silences. */
function warnOfDeprecatedOptions(options: MetastoreOptions): void {
  for (const name of Object.values(deprecatedSettings)) {
    if (options[name] === undefined) continue
    const warning = deprecationWarning(name, 'rowCacheBytes')
    if (options.logger !== undefined) toLogger(options.logger).warn(warning)
    else process.emitWarning(`metastore: ${warning}`, 'DeprecationWarning')
  }
}

function milliseconds(value: number | undefined): string | undefined {
  return value === undefined ? undefined : `${value}ms`
}

/**
 * A server inside this process: the same member as the command runs. Any number of them can run at
 * once; each owns what it opened, and nothing is shared. One that nobody closes ends with the process
 * and does not keep it alive, unless {@link Metastore.ref} is called.
 */
export class Metastore implements AsyncDisposable {
  readonly name: string
  /** Where clients reach it, such as `127.0.0.1:35251`, or `https://127.0.0.1:35251` with `tls`; what etcd3 takes as `hosts`. */
  readonly endpoints: readonly string[]
  /** A client that calls the server directly, not over the network. It is closed with the server. */
  readonly client: Client
  /** The same data, with the requests of etcd's API. */
  readonly store: EmbeddedStore
  readonly #member: Member
  readonly #seedData: SeedData
  readonly #processRef: ProcessRef
  #leaveClock = () => {}
  #isRef = false

  private constructor(
    name: string,
    member: Member,
    store: EmbeddedStore,
    seedData: SeedData,
    processRef: ProcessRef,
  ) {
    // Plain JavaScript does not know that the constructor is private.
    if (member === undefined)
      throw new TypeError('use await Metastore.create() instead of new Metastore()')
    this.name = name
    this.#member = member
    this.#seedData = seedData
    this.#processRef = processRef
    this.store = withProcessRef(processRef, store)
    const close = async (): Promise<void> => {}
    this.client = textClient({
      calls: withProcessRef(processRef, member.store),
      clock: systemClock,
      processRef,
      close,
    })
    this.endpoints = member.clientUrls.map((url) => url.replace('http://', ''))
  }

  /**
   * Starts a server, and resolves when it serves. What was opened is closed when the start fails.
   * @throws MetastoreError `configuration-invalid`, `address-unusable`, `data-directory-unusable`,
   *   `log-corrupt`, `data-corrupt`, `no-space`, `disk-failed`
   */
  static async create(options: MetastoreOptions = {}): Promise<Metastore> {
    const { clock } = options
    const server = await Metastore.start(options, { leaseClock: clock })
    const { store } = server.#member
    try {
      if (store.header().revision === 1)
        await server.#processRef.during(server.#seedData.write(store))
    } catch (error) {
      await server.close()
      throw error
    }
    if (clock !== undefined) server.#leaveClock = clock.join(clockUserOf([store]))
    return server
  }

  /**
   * Starts a server without writing its seed. `overrides`: see {@link MemberOverrides}.
   * @internal
   */
  static start(options: MetastoreOptions, overrides: MemberOverrides): Promise<Metastore> {
    const processRef = new ProcessRef()
    return processRef.during(Metastore.#start(options, overrides, processRef))
  }

  static async #start(
    options: MetastoreOptions,
    overrides: MemberOverrides,
    processRef: ProcessRef,
  ): Promise<Metastore> {
    const configuration = configurationFrom(options)
    const seedData = new SeedData(options.seed, configuration)
    const logger = toLogger(options.logger)
    warnOfDeprecatedOptions(options)
    const onFatal = (error: Error) => {
      options.onFatal?.(error)
      starting
        .then((member) => member.close())
        .catch((closeError: unknown) =>
          logger.error('failed to shut down cleanly', { error: closeError }),
        )
    }
    const { auth } = options
    const prepare = auth && ((store: ReplicatedStore) => turnOnAuth(store, auth))
    const starting = Member.start({ configuration, overrides, logger, onFatal, prepare })
    const member = await starting
    const store = new CheckedStore(member.store, {
      maxRequestBytes: maxMessageBytes(configuration),
      onSinkFailure: (error) => logger.error('watch sink failed; closing its stream', { error }),
    })
    return new Metastore(configuration.name, member, store, seedData, processRef)
  }

  /** @internal */
  get replicatedStore(): ReplicatedStore {
    return this.#member.store
  }

  /**
   * Makes the server as it was when it was new, between two tests. When this resolves:
   * - Every key and every lease that was there at the call is gone. What others write meanwhile is gone too, or stays
   *   as a whole.
   * - Clients stay connected. Their watches go on, and have been sent the deletions.
   * - Revisions go on from where they were. Those up to the deletions are compacted: reading them, or watching from one
   *   of them, fails as `compacted`. Only a watch whose client has read nothing for a second may miss events by that.
   * - The `seed` is there again. Users and roles stay as they are.
   *
   * Calls at the same time take turns.
   */
  reset(): Promise<void> {
    const { store } = this.#member
    return this.#processRef.during(this.#seedData.reset(store, [store]))
  }

  /** Keeps the process alive until the server is closed, for a program that does nothing but serve. */
  ref(): this {
    if (!this.#isRef) this.#processRef.ref()
    this.#isRef = true
    return this
  }

  /** Takes {@link ref} back. */
  unref(): this {
    if (this.#isRef) this.#processRef.unref()
    this.#isRef = false
    return this
  }

  /** Stops accepting, lets calls under way finish, and releases everything. Idempotent. */
  close(): Promise<void> {
    this.#leaveClock()
    this.unref()
    return this.#processRef.during(this.#member.close())
  }

  /**
   * Ends it as a crash would: connections break, calls under way get no answer, and with a data directory the next
   * start finds what was acknowledged. Resolves when everything is released.
   */
  kill(): Promise<void> {
    this.#leaveClock()
    this.unref()
    return this.#processRef.during(this.#member.kill())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
