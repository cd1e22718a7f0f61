// `metastore recover`: look, decide, ask, and prepare the member's next start.

import { offerKey, type Point } from '../../../archive/format/index.js'
import { openTarget } from '../../../archive/target/index.js'
import { lazy } from '../../../base/async/lazy.js'
import type { FileSystem } from '../../../base/disk/file-system.js'
import { configurationError } from '../../../base/errors/errors.js'
import type { MemberConfiguration } from '../../../member/configuration/index.js'
import { locationOf } from '../../../member/data-directory/location.js'
import { carryOut, finishInterrupted, type Prepared } from './actions.js'
import { checkStart, type StartCheck } from './check-start.js'
import { ownOffer } from './copies.js'
import { type RecoveryFacts, runningPeers } from './facts.js'
import { look, type Run } from './look.js'
import { SourceReview } from './look-sources.js'
import type { RecoveryPlan } from './plan.js'
import { checkPlanExposure } from './plan-exposure.js'
import { planRecovery, rejectIfRunning } from './plan-recovery.js'
import { Register } from './register.js'

export interface RecoveryRequest {
  readonly from?:
    | 'local'
    | 'backup'
    | 'cluster'
    | { readonly url: string; readonly keyFile?: string | undefined }
    | {
        readonly file: string
        readonly files?: Pick<FileSystem, 'open'>
        readonly keyFile?: string | undefined
      }
    | undefined
  readonly to?: Point | undefined
  readonly timeline?: string | undefined
  /** Keeps the newest users, roles and authentication state that can be read. Default: true. */
  readonly keepsAccess?: boolean | undefined
  /** The key file that the member starts with, if this run has another for its backup. */
  readonly startKeyFile?: string | undefined
  readonly isDryRun?: boolean
  /** How the next steps spell this member's command. */
  readonly command?: string
  /** Called before anything changes, and again if the plan has changed meanwhile. Default: yes. */
  readonly confirm?: (facts: RecoveryFacts, plan: RecoveryPlan) => Promise<boolean>
  readonly onProgress?: Run['onProgress']
}

export interface Recovery {
  readonly facts: RecoveryFacts
  readonly plan: RecoveryPlan
  /** Whether the member was prepared to seed or join. */
  readonly isDone: boolean
  readonly result?: Prepared
  /** Set if the member is prepared, by this run or an earlier one. */
  readonly start?: StartCheck
}

/** @throws MetastoreError if the member could not start with this configuration, or a named source is unusable */
export async function recover(
  configuration: MemberConfiguration,
  environment: Run['environment'],
  request: RecoveryRequest = {},
): Promise<Recovery> {
  const { clock, disk, random, openBackupTarget = openTarget } = environment
  const { from, to: point = { kind: 'latest' }, timeline } = request
  using cleanup = new DisposableStack()
  const open = async (url: string, keyFile: string | undefined) => {
    const target = await openBackupTarget(url, {
      files: disk.fileSystem,
      random,
      clock,
      keyFile,
      mustExist: true,
    })
    return cleanup.adopt(target, () => target.close())
  }
  const { backups } = configuration
  const configured = backups && (await open(backups.directory, backups.keyFile))
  const isUrl = typeof from === 'object' && 'url' in from
  let source: Run['source']
  if (isUrl || point.kind !== 'latest' || timeline !== undefined) {
    const target = isUrl
      ? await open(from.url, from.keyFile)
      : (from ?? 'backup') === 'backup' && configured
    if (!target)
      throw configurationError(
        'recover: --to and --timeline need a continuous backup; name one with --from',
      )
    source = { kind: 'backup', target, point, timeline }
  } else if (typeof from === 'object') {
    source = {
      kind: 'snapshot',
      path: from.file,
      files: from.files ?? disk.fileSystem,
      keyFile: from.keyFile,
    }
  }
  const run: Run = {
    configuration,
    environment,
    configured,
    source,
    command: request.command ?? 'metastore recover',
    from: source?.kind ?? (typeof from === 'string' ? from : undefined),
    onProgress: request.onProgress,
    register: new Register(configured, environment),
    openTls: lazy(async () =>
      configuration.peerTls
        ? environment.network.openTls(configuration, environment.logger)
        : { clients: undefined, peers: undefined },
    ),
  }
  await finishInterrupted(locationOf(configuration, disk))
  const recovery = await lookAndAct(run, request)
  const { isDone, plan } = recovery
  if (!isDone && (plan.action !== 'nothing' || plan.start !== 'seed')) return recovery
  const { startKeyFile } = request
  const own = backups && startKeyFile ? await open(backups.directory, startKeyFile) : configured
  return { ...recovery, start: await checkStart({ ...run, configured: own }) }
}

async function lookAndAct(run: Run, request: RecoveryRequest): Promise<Recovery> {
  const { isDryRun, confirm, keepsAccess } = request
  const { configuration, environment, register } = run
  const review = new SourceReview(run, keepsAccess)
  let facts = await look(run)
  const hadOffered = hasOffer(facts)
  let confirmed: string | undefined
  for (;;) {
    if (!isDryRun) await updateOffer(register, facts, hadOffered)
    facts = { ...facts, writeProblem: register.problem }
    const plan = await review.complete(facts, planRecovery(facts))
    if (plan.action !== 'seed' && plan.action !== 'join') return { facts, plan, isDone: false }
    checkPlanExposure(configuration, facts, plan)
    if (summaryOf(facts, plan) === confirmed) {
      const result = await carryOut(run, facts, plan)
      if (result !== undefined) return { facts, plan, isDone: true, result }
      continue
    }
    // A member that waits without data holds its ports, but no lock. Default ports may be another's.
    if (configuration.advertiseClientUrls !== undefined)
      await environment.network.checkAddresses(configuration)
    if (isDryRun || (await confirm?.(facts, plan)) === false) return { facts, plan, isDone: false }
    confirmed = summaryOf(facts, plan)
    const hasLiveWriter = plan.action === 'seed' && (await register.hasLiveWriter(facts, plan))
    // The question may have been open for a long time, and other machines may have made their offers.
    const later = await look(run, { named: facts.named })
    facts = { ...later, hasLiveWriter: hasLiveWriter || hasGrown(facts, later) }
  }
}

/**
 * Even a run that changes nothing shows its data to the others, unless it may be a copy of a running member.
 * It takes back only its own offer, never that of an earlier run.
 */
async function updateOffer(
  register: Register,
  facts: RecoveryFacts,
  hadOffered: boolean,
): Promise<void> {
  if (rejectIfRunning(facts) !== undefined) return
  if (facts.hasLiveWriter && runningPeers(facts).length === 0 && !hadOffered)
    return register.withdraw(facts)
  const offer = ownOffer(facts)
  const claim = facts.backup?.claim
  const isKnown = hasOffer(facts) || (claim?.isPending && offerKey(claim) === offerKey(facts))
  if (offer.history !== undefined || isKnown) await register.offer(facts, offer)
}

function hasOffer(facts: RecoveryFacts): boolean {
  return facts.backup?.offers?.some((each) => offerKey(each) === offerKey(facts)) === true
}

function hasGrown({ backup: before }: RecoveryFacts, { backup: after }: RecoveryFacts): boolean {
  return (
    before?.kind === 'data' &&
    after?.kind === 'data' &&
    before.history.end.index !== after.history.end.index
  )
}

/** What the operator agrees to. */
function summaryOf({ backup }: RecoveryFacts, plan: RecoveryPlan): string {
  const { source, access } = plan.action === 'seed' ? plan : {}
  // The text of a failure can differ each time.
  const effects = [access?.comparedWith, access?.changes, access?.unread.length]
  // The losses are left out, because a backup that another cluster writes to never stops growing.
  const dropped = access?.droppedUsers
  return JSON.stringify([plan.action, source, plan.givesUp, effects, dropped, backup?.kind])
}
