import { abortable } from '../base/async/cancel-signal.js'
import { throwFirstFailure } from '../base/errors/cleanup.js'
import { hasCode } from '../base/errors/errors.js'
import { withDeadline } from '../base/time/clock.js'
import { ProblemSources } from '../domain/problems/problem-sources.js'
import type { ProgramStore, ReplicatedStore } from '../store/index.js'
import { ClientPorts } from './client-ports.js'
import type { MemberConfiguration } from './configuration/index.js'
import { isDamage, isIncomplete } from './data-directory/damage.js'
import { Markers } from './data-directory/markers.js'
import { decideStart } from './decide/decide-start.js'
import type { ClientListener, MemberEnvironment } from './environment.js'
import { OutdatedStart, RecoveryChanged, withDamageRemedy } from './errors.js'
import type { FullEnvironment, MemberExtras } from './extras.js'
import { installDirectory } from './install/install-directory.js'
import { withAuditLog } from './open/open-audit-log.js'
import { type OpenedData, openData } from './open/open-data.js'
import type { PeerHost } from './peers/peer-host.js'
import { programStoreOf } from './serve/serve-clients.js'
import { startServing } from './serve/start-serving.js'
import { FatalErrorReporter, type Startup } from './startup.js'

/** Whether {@link Member.run} starts another member after a running one has failed with `error`. */
export function mayRejoinAfter(error: unknown, { autoReplace }: MemberConfiguration): boolean {
  const isLost = hasCode(error, 'data-lost', 'data-corrupt', 'log-corrupt')
  return isLost && (autoReplace || error instanceof OutdatedStart)
}

const lastReportTimeoutMs = 30_000

/** A removed member's report is the last step of its shutdown, and can take longer than `serve` waits. */
function untilReported(member: Member, { clock, signal }: MemberEnvironment): Promise<void> {
  const deadline = { clock, signal, timeoutMs: lastReportTimeoutMs }
  return withDeadline(deadline, (source) => abortable(member.close(), source)).catch(() => {})
}

/** A cluster member, including its listeners and storage. */
export class Member {
  readonly store: ReplicatedStore
  /** The store for the embedding program, whose changes are audited. */
  readonly programStore: ProgramStore
  /** Bound client URLs, in configuration order. */
  readonly clientUrls: readonly string[]
  readonly advertisedClientUrls: readonly string[]
  /** URLs that serve only metrics and health. */
  readonly metricsUrls: readonly string[]
  readonly callStarter: ClientListener['callStarter']
  readonly #peers: PeerHost
  readonly #host: ClientListener
  readonly #cleanup: AsyncDisposableStack
  #closing: Promise<void> | undefined

  private constructor(data: OpenedData, host: ClientListener) {
    const { store, peers, cleanup } = data
    this.store = store
    this.programStore = programStoreOf(data)
    this.clientUrls = host.urls
    this.advertisedClientUrls = host.advertisedUrls
    this.metricsUrls = host.metricsUrls
    this.callStarter = host.callStarter
    this.#peers = peers
    this.#host = host
    this.#cleanup = cleanup
  }

  /**
   * Resolves once the member is serving requests.
   * @throws MetastoreError `configuration-invalid`, `address-unusable`, `data-directory-unusable`,
   * `log-corrupt`, `data-corrupt`, `no-space`, `disk-failed`; or the abort reason of `signal`
   */
  static start(configuration: MemberConfiguration, environment: FullEnvironment): Promise<Member> {
    return Member.run(configuration, environment, async (member) => member)
  }

  /**
   * Starts a member and passes it to `serve`, which closes it and rejects with its fatal error, if any.
   * A member whose data turns out to be unusable decides again how to start.
   */
  static async run<T>(
    configuration: MemberConfiguration,
    given: FullEnvironment,
    serve: (member: Member) => Promise<T>,
  ): Promise<T> {
    const logger = given.logger.with({ caller: 'member/member.ts' })
    const markers = new Markers(given.disk.fileSystem, configuration.dataDirectory)
    const context = { configuration, environment: { ...given, logger }, markers }
    const openBackup = given.extras.backupOpener(context)
    let failure: Error | undefined
    while (true) {
      // A rejection is final, and so is a second failure in a row.
      let mayRetry = false
      let member: Member | undefined
      try {
        member = await Member.#attempt(context, given.extras, openBackup, failure, () => {
          mayRetry = failure === undefined
        })
        mayRetry = true
        return await serve(member)
      } catch (error) {
        if (error instanceof RecoveryChanged) continue
        if (member && hasCode(error, 'member-removed')) await untilReported(member, given)
        if (!mayRejoinAfter(error, configuration) || !mayRetry || given.signal?.aborted) throw error
        logger.warn('local data is lost or corrupt; rejoining as a new member', { error })
        failure = error as Error
      }
    }
  }

  /**
   * One attempt: decide, install, open and serve. Each step registers what it has to report with
   * `problems`, and what it has to close with `cleanup`.
   */
  static async #attempt(
    context: Pick<Startup, 'configuration' | 'environment' | 'markers'>,
    extras: MemberExtras,
    openBackup: ReturnType<MemberExtras['backupOpener']>,
    failure: Error | undefined,
    onDecided: () => void,
  ): Promise<Member> {
    const { configuration, environment } = context
    const cleanup = new AsyncDisposableStack()
    const fatalErrors = new FatalErrorReporter(environment.onFatal)
    let startError: unknown
    try {
      const backupTarget = await openBackup(cleanup)
      const startup = {
        ...context,
        cleanup,
        fatalErrors,
        clientPorts: new ClientPorts({ ...environment, onError: fatalErrors.report }),
        backupTarget,
        problems: new ProblemSources(),
      }
      let peers: PeerHost | undefined
      cleanup.defer(async () => {
        if (!hasCode(fatalErrors.first ?? startError, 'member-removed')) return
        await extras.reportRemoval(startup, peers?.members ?? []).catch((error: unknown) => {
          environment.logger.warn('failed to compare the local data with the cluster', { error })
        })
      })
      const data = await withAuditLog(startup, async (audited) => {
        const installed = await decideStart(audited, failure, {
          extras,
          install: (decided, decision) => installDirectory(decided, extras, decision),
        }).catch((error: unknown) => {
          // Corruption at this stage is in a backup or in etcd's files.
          throw isIncomplete(error) ? withDamageRemedy(error, configuration) : error
        })
        onDecided()
        return openData(installed, extras).catch((error: unknown) => {
          throw isDamage(error) ? withDamageRemedy(error, configuration) : error
        })
      })
      peers = data.peers
      const host = await startServing(data)
      fatalErrors.markStarted()
      return new Member(data, host)
    } catch (error) {
      startError = error
      await cleanup
        .disposeAsync()
        .catch(throwFirstFailure)
        .catch((closeError: unknown) => {
          environment.logger.error('failed to shut down cleanly', { error: closeError })
        })
      throw fatalErrors.first ?? error
    }
  }

  /** Whether there are other members to transfer leadership to. */
  get hasPeers(): boolean {
    return this.#peers.members.length > 1
  }

  /**
   * Stops accepting clients, drains their requests, transfers leadership, and then closes the
   * store, peer connections and data directory, in that order. Idempotent.
   */
  close(): Promise<void> {
    // A second `disposeAsync()` would resolve at once, without waiting for the first.
    this.#closing ??= this.#cleanup.disposeAsync().catch(throwFirstFailure)
    return this.#closing
  }

  /**
   * Simulates a crash: connections drop and in-flight requests get no response. Resolves once
   * everything is closed.
   */
  async kill(): Promise<void> {
    this.store.halt()
    await this.#host.destroy()
    await this.close()
  }
}
