import type { WaitingState } from '../../api/grpc/index.js'
import { newUrlOf } from '../../archive/format/index.js'
import { RateLimitedLogger } from '../../base/logging/logger.js'
import type { Timer } from '../../base/time/clock.js'
import { type Problem, problem } from '../../domain/problems/kinds.js'
import { anyRecoverCommand } from '../../domain/remedies/recovery-steps.js'
import type { ClientPorts } from '../client-ports.js'
import type { MemberTls, WaitingListener } from '../environment.js'
import { logWait, quietMs } from '../start-waits.js'
import type { Startup } from '../startup.js'
import { hasOnlyCopy, type Start } from '../startup.js'
import { canServe, type StartFacts } from './facts.js'
import { peersWithData } from './find-members.js'
import { awaitResponses, recordLossClause, type Wait } from './start-plan.js'

/** Most starts are decided sooner, and so open their ports only when they can serve. */
const listenAfterMs = 5000
/** Its flags have the member's paths. */
const ownCommand = /metastore recover --.*?( --from \w+)?$/gm

/** Answers probes and `status` once a member has taken long to decide how to start. */
export class Waiting {
  readonly #timer: Timer | undefined
  /** Undefined in a simulation, which has no ports. */
  readonly #clientPorts: ClientPorts | undefined
  readonly #startup: Startup
  readonly #warnings: RateLimitedLogger
  #current = { reason: '', sinceMs: 0 }
  #listening: Promise<WaitingListener | undefined> | undefined
  #state: () => WaitingState
  #canPeersServe = false
  #isRestoring = false

  constructor(startup: Startup, openTls: () => Promise<MemberTls>) {
    const { configuration, audit, clientPorts } = startup
    const { clock, logger, network } = startup.environment
    const { listenWhileWaiting } = network
    this.#startup = startup
    this.#warnings = new RateLimitedLogger(logger, clock)
    this.#state = () => ({
      problem: waitProblem(awaitResponses, { flags: configuration }),
      othersHaveData: false,
    })
    if (listenWhileWaiting === undefined) return
    this.#clientPorts = clientPorts
    const listen = async () => {
      const { clients: tls } = await openTls()
      const state = () => this.#state()
      const listener = await clientPorts.listen((isSuspended) =>
        listenWhileWaiting({ configuration, tls, logger, audit, state, isSuspended }),
      )
      logger.info(`still starting; ${clientPorts.description}`)
      return listener
    }
    this.#timer = clock.schedule(listenAfterMs, () => {
      // The start fails with the same error later, if the cause persists.
      this.#listening = listen().catch((error: unknown) => {
        logger.warn('cannot serve probes and status while starting', { error })
        return undefined
      })
    })
  }

  observe(facts: StartFacts): void {
    this.#canPeersServe = peersWithData(facts).some(canServe)
    this.#updatePorts()
  }

  /** Logs a wait that lasts. A recovery's waits come before there are any `facts`. */
  report(wait: Wait, facts?: StartFacts): void {
    const { configuration: flags, environment } = this.#startup
    this.#state = () => ({
      problem: waitProblem(wait, facts ?? { flags }),
      othersHaveData: facts !== undefined && peersWithData(facts).length > 0,
    })
    this.#isRestoring = wait.closesClientPorts === true
    this.#updatePorts()
    const { reason, missing, hint } = wait
    const nowMs = environment.clock.nowMs()
    if (this.#current.reason !== reason) this.#current = { reason, sinceMs: nowMs }
    if (nowMs - this.#current.sinceMs >= quietMs) logWait(this.#warnings, reason, { missing, hint })
  }

  /** Loading a backup or etcd's data still counts as waiting, because it can take long. */
  decided(start: Start, { flags }: StartFacts): void {
    const isLoading = hasOnlyCopy(start)
    const reason = isLoading ? "loading the cluster's data" : 'opening its data directory'
    const problem = waitProblem({ kind: 'wait', reason, missing: [] }, { flags })
    this.#state = () => ({ problem, othersHaveData: false })
    this.#isRestoring = false
    this.#updatePorts()
    if (!isLoading) this.#timer?.cancel()
  }

  /** Returns the listener, if there is one. None is opened afterwards. */
  async settle(): Promise<WaitingListener | undefined> {
    this.#timer?.cancel()
    return this.#listening
  }

  #updatePorts(): void {
    this.#clientPorts?.observe(this.#canPeersServe || this.#isRestoring)
  }
}

/** Anyone may read the result, so it has no paths, topic names or backup errors. */
export function waitProblem(
  { reason, missing, hint }: Wait,
  { flags, archive }: Pick<StartFacts, 'flags'> & Partial<Pick<StartFacts, 'archive'>>,
): Problem {
  const backupError = archive && 'error' in archive ? archive.error.message : undefined
  const moved = archive?.kind === 'restorable' ? archive.abandoned : undefined
  const hidden = [
    [backupError, "the backup has an error, which is in the member's log"],
    [moved?.url && ` ${newUrlOf(moved)}`, " NEW_URL (which is in the member's log)"],
    [flags.backups?.directory, 'BACKUP_DIRECTORY'],
    [flags.walDirectory, 'WAL_DIR'],
    [flags.dataDirectory, 'DATA_DIR'],
  ] as const
  const redact = (text: string) =>
    hidden.reduce(
      (rest, [secret, shown]) => (secret ? rest.replaceAll(secret, shown) : rest),
      text.replace(ownCommand, `${anyRecoverCommand}$1 (the exact command is in the member's log)`),
    )
  const lines = missing.map((line) => line.split(recordLossClause)[0])
  const obstacles = missing.length > 0 ? ` (${redact(lines.join('; '))})` : ''
  return {
    ...problem('member-waiting', `member ${flags.name} is starting: ${reason}${obstacles}`),
    // No full stop is added, because a hint may end with a command.
    remedy:
      hint === undefined
        ? "It continues automatically. If it does not, check the member's log."
        : redact(hint).replace(/^./, (first) => first.toUpperCase()),
  }
}
