import { drainTimeoutMs } from '../../archive/writer/index.js'
import { findCause, hasCode, MetastoreError, messageOf } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'
import { redactUrlsIn } from '../../base/network/redact-url.js'
import { isError } from '../../base/runtime/realm.js'
import { ProcessRef } from '../../base/time/process-ref.js'
import { clearTimeout, monotonicMs, setTimeout } from '../../base/time/timers.js'
import { etcdApiVersion, metastoreVersion } from '../../base/version.js'
import { ExposedPeerError, UnfitCertificateError } from '../../domain/problems/exposed-peers.js'
import type { Configuration, ServerSetup } from '../../member/configuration/index.js'
import { BootstrapFlagsError } from '../../member/configuration/index.js'
import { Member } from '../../member/member.js'
import { chooseDefaultDirectory } from '../../system/default-directory.js'
import { system } from '../../system/index.js'
import { chooseIoThreads } from '../../system/io-thread-count.js'
import { warmUp } from '../../system/warm-up.js'
import { saveCompileCache } from '../compile-cache.js'
import { printProblem } from '../output/printing.js'
import { sameSignalMs, stopSignals } from '../stop-signals.js'
import { collectWhenIdle, v8Collector } from './idle-collection.js'
import { type LogDestination, openLogger, type ProcessLogger } from './logging.js'
import { isSystemdService, notifySystemd } from './systemd.js'

/** The parts of the running process that the command needs. */
export type CommandProcess = Pick<
  NodeJS.Process,
  'argv' | 'env' | 'stdin' | 'stdout' | 'stderr' | 'on' | 'exit'
>

/**
 * Shutdown timeout, excluding leadership transfer, the last segments of a continuous backup and
 * saving the key index. Acknowledged writes are already in the log.
 */
const closeTimeoutMs = 1300

/**
 * How long to wait for a slow log reader at exit. Longer after a failure, so that the reason is not
 * lost.
 */
const flushTimeoutMs = { afterSignal: 1000, afterFailure: 3000 } as const

/** `ok` means that a signal stopped the server, or that systemd must not restart it. */
type Outcome = 'ok' | 'failed' | 'misconfigured'

/** Serves until a signal or a fatal error. */
export async function serve(
  { configuration, warnings, hasDefaultDataDirectory }: ServerSetup,
  process: CommandProcess,
): Promise<Outcome> {
  const { logLevel: level, logFormat: format, logOutputs: outputs } = configuration
  let log: ProcessLogger
  try {
    const { logRotation: rotation, auditLog } = configuration
    log = await openLogger({
      level,
      format,
      outputs,
      rotation,
      hasAuditLog: auditLog !== undefined,
    })
  } catch (error) {
    printFailure(process.stderr, error)
    return 'failed'
  }
  const logger = log.with({ caller: 'cli/serve/serve.ts' })
  for (const warning of warnings) logger.warn(warning)
  const stopRequest = new StopRequest(process, logger)
  // A direct write to the real stderr could block, or be lost at exit.
  const stderr = process.stderr === globalThis.process.stderr ? log.stderr : process.stderr
  const serveAndFlush = async () => {
    let outcome: Outcome = 'failed'
    try {
      const dataDirectory = hasDefaultDataDirectory
        ? await chooseDefaultDirectory(configuration, logger)
        : configuration.dataDirectory
      const ioThreads = chooseIoThreads(configuration, logger)
      const chosen = { ...configuration, dataDirectory, ioThreads }
      outcome = await serveUntil(stopRequest, chosen, logger, { env: process.env, stderr })
      return outcome
    } catch (error) {
      if (!hasCode(error, 'data-directory-unusable')) throw error
      printFailure(stderr, error)
      return outcome
    } finally {
      await log.flush(outcome === 'ok' ? flushTimeoutMs.afterSignal : flushTimeoutMs.afterFailure)
    }
  }
  // A member's sockets and timers do not keep the process alive.
  return new ProcessRef().during(serveAndFlush())
}

async function serveUntil(
  stopRequest: StopRequest,
  configuration: Configuration,
  logger: Logger,
  process: { readonly env: NodeJS.ProcessEnv; readonly stderr: LogDestination },
): Promise<Outcome> {
  const onFatal = (error: Error) => stopRequest.fail(error)
  const { signal } = stopRequest
  const prepare = () => warmUp().catch((error) => logger.debug('warm-up failed', { error }))
  const environment = { ...system, logger, signal, onFatal, prepare }
  let failure: Error | undefined
  try {
    await Member.run(configuration, environment, async (member) => {
      announce(member, logger, process.env)
      const collection = collectWhenIdle(system.clock, v8Collector, member.store.status)
      failure = await stopRequest.received.promise
      collection.cancel()
      if (failure !== undefined) logger.fatal('stopping after a fatal error', { error: failure })
      await closeInTime(member, configuration, logger)
      stopRequest.recover()
      if (failure !== undefined) throw failure
    })
    return 'ok'
  } catch (error) {
    const isStarting = error !== failure
    if (isStarting && signal.aborted) return 'ok'
    if (isStarting) printFailure(process.stderr, error)
    if (hasCode(error, 'member-removed')) return afterRemoval(process.env, logger)
    if (error instanceof ExposedPeerError || error instanceof UnfitCertificateError)
      return 'misconfigured'
    return isStarting && findCause(error, BootstrapFlagsError) ? 'misconfigured' : 'failed'
  }
}

function announce(member: Member, logger: Logger, env: NodeJS.ProcessEnv): void {
  const { gate } = member.store
  const logReady = () =>
    logger.info('ready to serve client requests', {
      listenClientUrls: member.clientUrls,
      advertiseClientUrls: member.advertisedClientUrls,
      ...(member.metricsUrls.length > 0 && { listenMetricsUrls: member.metricsUrls }),
      etcdVersion: etcdApiVersion,
      metastoreVersion,
    })
  // A member that is behind its backup may wait for an operator. A shutdown calls the listener too.
  if (gate.isBehind) gate.whenOpen(() => gate.isOpen && logReady())
  else logReady()
  void notifySystemd(env, logger)
  saveCompileCache()
}

/** No restart can undo a removal, so under systemd it is not a failure, as in etcd. */
async function afterRemoval(env: NodeJS.ProcessEnv, logger: Logger): Promise<Outcome> {
  if (!isSystemdService({ env, pid: process.pid, ppid: process.ppid })) return 'failed'
  logger.info('exiting with code 0, so that systemd does not restart this removed member')
  // With Type=notify, any exit before READY=1 counts as a failure.
  await notifySystemd(env, logger)
  return 'ok'
}

/** A request to stop the member, caused by a signal or a fatal error. */
class StopRequest {
  /** Aborts at the first signal. */
  readonly signal: AbortSignal
  /** Resolves with the fatal error, or with undefined after a signal. */
  received = Promise.withResolvers<Error | undefined>()

  constructor(process: CommandProcess, logger: Logger) {
    const controller = new AbortController()
    let first = { name: '', atMs: 0 }
    this.signal = controller.signal
    for (const [name, number] of stopSignals()) {
      process.on(name, () => {
        if (controller.signal.aborted) {
          const isSame = name === first.name && monotonicMs() - first.atMs < sameSignalMs
          if (!isSame) process.exit(128 + number)
          return
        }
        first = { name, atMs: monotonicMs() }
        logger.info('closing', { signal: name })
        controller.abort()
        this.received.resolve(undefined)
      })
    }
  }

  fail(error: Error): void {
    this.received.resolve(error)
  }

  /** Clears the last error before the member restarts. */
  recover(): void {
    this.received = Promise.withResolvers()
    if (this.signal.aborted) this.received.resolve(undefined)
  }
}

async function closeInTime(
  member: Member,
  { electionTimeoutMs, backups }: Configuration,
  logger: Logger,
): Promise<void> {
  const handOverMs = member.hasPeers ? electionTimeoutMs : 0
  const drainMs = backups?.continuous ? drainTimeoutMs : 0
  const timeoutMs = closeTimeoutMs + handOverMs + drainMs + member.store.status.finalSaveMs
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<'late'>((resolve) => {
    timer = setTimeout(resolve, timeoutMs, 'late')
  })
  try {
    const outcome = await Promise.race([member.close(), late])
    if (outcome === 'late')
      logger.warn('shutdown timed out; all acknowledged writes are in the WAL')
    else logger.info('closed')
  } catch (error) {
    logger.error('failed to shut down cleanly', { error })
  } finally {
    clearTimeout(timer)
  }
}

/** A URL that was given instead of a path comes back in errors of the file system. */
function printFailure(stderr: Pick<LogDestination, 'write'>, error: unknown): void {
  printProblem(stderr, redactUrlsIn(describeFailure(error)))
}

/** Returns one line for errors that users can act on, and the stack trace for all others. */
function describeFailure(error: unknown): string {
  if (hasCode(error, 'address-unusable')) {
    return `${error.message} (choose another address with --listen-client-urls or --listen-peer-urls)`
  }
  if (error instanceof MetastoreError && error.code !== 'invariant-violated') return error.message
  return isError(error) ? (error.stack ?? error.message) : messageOf(error)
}
