// How much of a plan a starting member may carry out, with no operator to ask. It is pure.

import { advise } from '../../../domain/remedies/advise.js'
import { isUnstartedSeed, type SeedRecord } from '../../../member/data-directory/recovery-record.js'
import type { Wait } from '../../../member/decide/start-plan.js'
import { openClaim } from './copies.js'
import type { RecoveryFacts } from './facts.js'
import { fallbackCommand, type JoinPlan, type RecoveryPlan, type SeedPlan } from './plan.js'
import { liveMembers, planRecovery } from './plan-recovery.js'

export type Resumption =
  | Wait
  | { readonly kind: 'seed'; readonly seed: SeedRecord }
  | { readonly kind: 'prepare'; readonly plan: SeedPlan | JoinPlan }
  | { readonly kind: 'cancel' }
  | { readonly kind: 'fail'; readonly problem: string }

export function planResumption(facts: RecoveryFacts): Resumption {
  const { prepared, backup, local } = facts
  if (local.kind === 'running') return fail('is in use by another process')
  if (!prepared?.isReady)
    return fail('the data that was chosen for the recovery is gone or corrupt')
  const seed = isUnstartedSeed(prepared) ? prepared : undefined
  const plan = planRecovery(facts)
  if (plan.action === 'nothing' && plan.start === 'restart') return { kind: 'cancel' }
  if (plan.action === 'nothing' && plan.start === 'seed' && seed)
    return unlessUnknown(facts) ?? { kind: 'seed', seed }
  const [live] = liveMembers(facts)
  // A source that the operator has named is never exchanged for another.
  if (plan.action === 'join' && !seed?.isDeliberate) {
    const isNew = prepared.kind === 'seed' || plan.isRunning
    return isNew && plan.clusterId === prepared.clusterId
      ? { kind: 'prepare', plan }
      : awaitCluster(facts, plan)
  }
  if (live !== undefined) return fail(`a cluster is already serving at ${live.url}`)
  if (plan.action === 'join') return fail('another member has been chosen to recover the cluster')
  // Only an open claim shows that no cluster has run since a `recover` found none.
  const isOpen = openClaim(facts) !== undefined
  if (plan.action === 'seed' && isOpen && !prepared.isDeliberate) return { kind: 'prepare', plan }
  if (seed === undefined) return awaitCluster(facts, plan)
  if (seed.isClaimed && backup?.isContinuous && !isOpen) {
    if (backup.kind === 'locked') return planWithoutBackup(facts, 'correct --backup-key-file')
    if (backup.kind === 'unreachable') return planWithoutBackup(facts, 'make the backup reachable')
    return fail('the backup has changed since this recovery was prepared')
  }
  const reason =
    plan.action === 'seed' ? 'the source has changed since this recovery was prepared' : plan.reason
  // It keeps running, because without a backup only that shows its data to the others.
  return awaitProof([reason], `if this persists, stop this member, and run: ${facts.command}`)
}

function unlessUnknown(facts: RecoveryFacts): Wait | undefined {
  const missing = facts.peers.flatMap(({ kind, url }) =>
    kind === 'starting' ? `${url}: is still starting` : [],
  )
  return missing.length > 0 ? awaitProof(missing, 'stop those members if this persists') : undefined
}

export function planWithoutBackup({ prepared, command }: RecoveryFacts, remedy: string): Wait {
  const source = prepared?.kind === 'seed' && prepared.source !== 'local' ? 'backup' : 'local'
  return awaitProof(
    ['the backup cannot be used'],
    `${remedy}.\n${advise('continue-without-backup', { command, source })}`,
  )
}

function awaitProof(missing: readonly string[], hint: string): Wait {
  return {
    kind: 'wait',
    reason: 'checking that no other member has recovered the cluster',
    missing,
    hint,
  }
}

function awaitCluster(facts: RecoveryFacts, plan: RecoveryPlan): Wait {
  const isAwaited = plan.action === 'nothing' || (plan.action === 'join' && !plan.isRunning)
  const unreachable = facts.peers.flatMap((peer) =>
    'problem' in peer ? `${peer.url}: ${peer.problem}` : [],
  )
  return {
    kind: 'wait',
    reason: 'waiting for the recovered cluster',
    missing: plan.action === 'seed' ? unreachable : [plan.reason, ...unreachable],
    hint: `start the member that was recovered first.\n${advise('continue-without-seed', { command: isAwaited ? fallbackCommand(facts) : facts.command })}`,
  }
}

function fail(problem: string): Resumption {
  return { kind: 'fail', problem }
}
