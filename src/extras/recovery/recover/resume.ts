// The start after `metastore recover`. Anything may have happened since, so it runs the same planner again.

import { abortable, toAbortSignal } from '../../../base/async/cancel-signal.js'
import { lazy } from '../../../base/async/lazy.js'
import { withCleanup } from '../../../base/errors/cleanup.js'
import { invariant } from '../../../base/errors/errors.js'
import { pause, withDeadline } from '../../../base/time/clock.js'
import type { DirectoryLocation } from '../../../member/data-directory/location.js'
import {
  forkOf,
  isUnstartedSeed,
  RecoveryFile,
  type SeedRecord,
} from '../../../member/data-directory/recovery-record.js'
import { serveDescriptions } from '../../../member/decide/ask-peers.js'
import { identityFromFlags } from '../../../member/decide/facts.js'
import { archiveIntervalMs } from '../../../member/decide/inquiry.js'
import { directoryOf } from '../../../member/decide/read-disk.js'
import { awaitResponses } from '../../../member/decide/start-plan.js'
import type { Waiting } from '../../../member/decide/waiting.js'
import { RecoveryChanged, recoverAgainError } from '../../../member/errors.js'
import { recoverCommand } from '../../../member/recover-command.js'
import type { ConfirmSeed, ConnectedStartup } from '../../../member/startup.js'
import { describeWaiting, machineOf, offerOf } from '../ancestry/offers.js'
import { carryOut, finishInterrupted, whileLocked } from './actions.js'
import { ownOffer, withStoppedPeers } from './copies.js'
import type { RecoveryFacts } from './facts.js'
import { look, lookAtConfigured, type OwnFacts, type Run } from './look.js'
import { lookAtLocal } from './look-local.js'
import { startWarnings } from './plan-losses.js'
import { planResumption, planWithoutBackup } from './plan-resumption.js'
import { withFork } from './records.js'
import { Register } from './register.js'

const pollMs = 200
/** Each one sets the previous one aside. */
const maxRestores = 3
/** How long a member that can do without the backup waits for it. */
const optionalBackupMs = 3000

/**
 * Returns once the recovery record is gone, or the member can act on it: a cluster runs, or it is this
 * seed's turn. A seed calls the result before its store opens.
 * @throws MetastoreError `data-directory-unusable` if the operator must run `recover` again
 */
export async function resumeRecovery(
  startup: ConnectedStartup,
  waiting: Waiting,
): Promise<ConfirmSeed | undefined> {
  const location = directoryOf(startup)
  if (location === undefined) return undefined
  await finishInterrupted(location)
  const { record } = await RecoveryFile.open(location)
  if (record?.kind !== 'join' && !isUnstartedSeed(record)) return undefined
  if (!record.isReady) throw recoverAgainError(startup.configuration, 'a recovery was interrupted')
  return withCleanup((cleanup) => awaitTurn(startup, location, waiting, cleanup))
}

async function awaitTurn(
  startup: ConnectedStartup,
  location: DirectoryLocation,
  waiting: Waiting,
  cleanup: AsyncDisposableStack,
): Promise<ConfirmSeed | undefined> {
  const { configuration, environment } = startup
  const { clock, random, signal, logger } = environment
  let file = await RecoveryFile.open(location)
  let own = await lookAtLocal(configuration, environment)
  // The member has received its cluster's data since.
  if (own.prepared === undefined) return undefined
  const listen = lazy(async () => {
    const listener = await serveDescriptions(
      startup,
      identityFromFlags(configuration),
      (request) => {
        const { local, prepared } = own
        const history = local.kind === 'data' ? local.history : undefined
        return describeWaiting(
          request,
          prepared,
          offerOf(machineOf(configuration), prepared, history),
        )
      },
    )
    cleanup.defer(() => listener.close())
  })
  // Seeds that start together meet within this time, so that the best continues, and not the fastest.
  const metMs = clock.nowMs() + configuration.electionTimeoutMs
  if (configuration.initialCluster.length > 1) await listen()
  let restores = 0
  let backup: RecoveryFacts['backup']
  let peers: RecoveryFacts['peers'] = []
  // The pauses differ, so that two seeds that have deferred to each other do not do so again.
  for (let backupDueMs = 0; ; await pause(clock, pollMs + random.below(pollMs), signal)) {
    signal?.throwIfAborted()
    const run = runOf(startup)
    const isFresh = clock.nowMs() >= backupDueMs
    if (isFresh) {
      backup = await readBackup(run, own)
      backupDueMs = clock.nowMs() + archiveIntervalMs
    }
    const isEarly = clock.nowMs() < metMs
    const facts = withStoppedPeers(await look(run, { own, backup }), peers)
    peers = facts.peers
    if (facts.peers.length > 0) await listen()
    await file.requireUnchanged()
    if (isFresh) await run.register.offer(facts, ownOffer(facts))
    const step = planResumption(facts)
    if (step.kind === 'fail') throw recoverAgainError(configuration, step.problem)
    if (step.kind === 'cancel') {
      logger.warn('the cluster has a quorum again, so the recovery is canceled')
      return whileLocked(location, (file) => file.write(undefined)).then(() => undefined)
    }
    if (step.kind === 'wait') waiting.report(step)
    else if (step.kind === 'prepare') {
      const isRestore = step.plan.action === 'seed' && step.plan.source !== 'local'
      if (isRestore && ++restores > maxRestores)
        throw recoverAgainError(configuration, 'the backup keeps changing')
      const prepared = await carryOut(run, facts, step.plan)
      if (prepared?.setAside)
        logger.warn("moved the member's data aside", { paths: [prepared.setAside] })
      for (const warning of prepared?.warnings ?? [])
        logger.warn('the restore is incomplete', { warning })
      if (step.plan.action === 'join' && step.plan.isRunning) return undefined
      file = await RecoveryFile.open(location)
      own = await lookAtLocal(configuration, environment)
      backupDueMs = 0
    } else if (isEarly) waiting.report(awaitResponses)
    else {
      const prepared = await announce(run, facts, step.seed, location)
      if (prepared) return confirmation(startup, { ...own, prepared }, facts.peers.length > 0)
    }
    if (run.register.problem !== undefined && step.kind !== 'wait' && !isEarly) {
      waiting.report(planWithoutBackup(facts, 'make the backup writable'))
      await pause(clock, archiveIntervalMs, signal)
    }
  }
}

/** Tells the other machines that this seed is starting. Returns undefined if the backup rejects that. */
async function announce(
  { register, environment }: Run,
  facts: RecoveryFacts,
  seed: SeedRecord,
  location: DirectoryLocation,
): Promise<SeedRecord | undefined> {
  const { history } = ownOffer(facts)
  invariant(history !== undefined, 'a seed has a source')
  const record = withFork(facts, seed, history, {
    ...forkOf(seed),
    dateMs: environment.clock.dateMs(),
  })
  await register.offer(facts, offerOf(facts, record, undefined, true))
  if (seed.isClaimed && facts.backup?.claim?.id !== seed.id) await register.claim(facts, record)
  if (seed.isClaimed && register.problem !== undefined) return undefined
  await whileLocked(location, (file) => file.write(record))
  return record
}

/** Each seed looks only after it has announced itself and listens for good, so the later of two finds the earlier. */
function confirmation(startup: ConnectedStartup, own: OwnFacts, hasPeers: boolean): ConfirmSeed {
  return async (listen) => {
    if (hasPeers) await listen()
    const run = runOf(startup)
    const facts = await look(run, { own, backup: await readBackup(run, own) })
    if (planResumption(facts).kind !== 'seed') throw new RecoveryChanged()
    for (const hint of startWarnings(facts))
      startup.environment.logger.warn('the recovery may have lost writes', { hint })
  }
}

function runOf({ configuration, environment, tls, backupTarget }: ConnectedStartup): Run {
  return {
    configuration,
    environment,
    command: recoverCommand(configuration),
    from: undefined,
    isStarting: true,
    openTls: async () => tls,
    configured: backupTarget,
    register: new Register(backupTarget, environment),
  }
}

/** A call to a hung file system cannot be canceled, so it is left behind. */
export async function readBackup(run: Run, own: OwnFacts): Promise<RecoveryFacts['backup']> {
  const { prepared } = own
  const { clock, signal } = run.environment
  const isNeeded = prepared?.kind === 'seed' ? prepared.isClaimed : prepared?.awaitsSeed
  if (isNeeded) return abortable(lookAtConfigured(run, own), signal)
  return withDeadline({ clock, timeoutMs: optionalBackupMs, signal }, (deadline) => {
    const environment = { ...run.environment, signal: toAbortSignal(deadline) }
    return abortable(lookAtConfigured({ ...run, environment }, own), deadline)
  }).catch(() => ({ kind: 'unreachable', location: '', members: [], problem: 'timed out' }))
}
