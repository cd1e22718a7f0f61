// The problems that only a member itself can notice. `domain/problems/` judges the rest.

import { asProgram } from '../../base/caller.js'
import type { SlowSyncs } from '../../base/disk/slow-syncs.js'
import { quote } from '../../base/encoding/quoting.js'
import { formatSeconds } from '../../base/time/durations.js'
import { namePartitions } from '../../domain/keys/topic-names.js'
import { namingProblem, type Problem, problem } from '../../domain/problems/kinds.js'
import { laxSchemaProblems } from '../../domain/problems/lax-schemas.js'
import { leasedSettingProblems } from '../../domain/problems/leased-settings.js'
import { prefixQuotaProblems } from '../../domain/problems/prefix-quotas.js'
import {
  isMemoryLow,
  type LoginIssuer,
  type MemoryStatus,
  type ReplicatedStore,
} from '../../store/index.js'
import type { TopicCounts } from '../../topics/controller/index.js'
import type { MemberConfiguration } from '../configuration/index.js'

export const mebibytes = (bytes: number): string =>
  `${Math.max(0, Math.round(bytes / 2 ** 20))} MiB`

export function syncProblems(name: string, syncs: SlowSyncs, nowMs: number): Problem[] {
  const latencyMs = syncs.persistentLatencyMs(nowMs)
  if (latencyMs === undefined) return []
  return [problem('disk-slow', `member ${name} takes ${Math.round(latencyMs)} ms per WAL fsync`)]
}

export function storeProblems(
  { name, initialAuth }: MemberConfiguration,
  store: ReplicatedStore,
): Problem[] {
  return [
    ...waitProblems(name, store.gate),
    ...(initialAuth ? authProblems(store) : []),
    ...issuerProblems(name, store.auth.unknownIssuers()),
    ...memoryProblems(name, store.status.memory()),
    ...leasedSettingProblems(store.rules.leasedSettings()),
    ...prefixQuotaProblems(store.rules.quotas()),
    ...laxSchemaProblems(store.rules.laxSchemas()),
  ]
}

/** For a member that is configured for authentication. */
function authProblems({ gate, auth }: ReplicatedStore): Problem[] {
  if (!gate.isOpen || auth.status(asProgram).enabled) return []
  return [problem('auth-disabled', 'every client can read and write every key')]
}

const maxNamedUsers = 20

function issuerProblems(name: string, unknown: ReadonlyMap<string, readonly string[]>): Problem[] {
  const users = [...unknown].flatMap(([issuer, names]) => names.map((user) => ({ user, issuer })))
  const { length } = users
  if (length === 0) return []
  const maskedDetail = `member ${name} lacks the issuer of ${length === 1 ? '1 user' : `${length} users`}`
  const named = users
    .slice(0, maxNamedUsers)
    .map(({ user, issuer }) => `${quote(user)} (${quote(issuer)})`)
  if (length > maxNamedUsers) named.push(`and ${length - maxNamedUsers} more`)
  const detail = `${maskedDetail}: ${named.join(', ')}`
  return [namingProblem('login-issuer-unknown', detail, { maskedDetail })]
}

export function loginKeyProblems(name: string, issuers: readonly LoginIssuer[]): Problem[] {
  const details = issuers.flatMap(({ issuer, keys: { failure } }) => {
    if (failure === undefined) return []
    const { reason, leftMs } = failure
    const effect =
      leftMs > 0 ? `work for another ${formatSeconds(Math.ceil(leftMs / 1000))}` : 'fail'
    return `${issuer} (${reason}), whose logins ${effect}`
  })
  if (details.length === 0) return []
  return [
    problem('login-keys-stale', `member ${name} cannot load the keys of ${details.join('; ')}`),
  ]
}

function waitProblems(name: string, gate: ReplicatedStore['gate']): Problem[] {
  // The check that holds a member back reports the reason.
  if (gate.isOpen || gate.isBehind) return []
  const state = gate.hasData ? 'finished its initial setup' : "received the cluster's data"
  return [problem('member-waiting', `member ${name} has not ${state} yet`)]
}

function memoryProblems(name: string, memory: MemoryStatus): Problem[] {
  const { usedBytes, budgetBytes, historyBytes, needsCompaction, alarms } = memory
  const used = `member ${name} uses ${mebibytes(usedBytes)} of its ${mebibytes(budgetBytes)} for data`
  const history = `history takes ${mebibytes(historyBytes)} of member ${name}'s memory`
  return [
    ...(isMemoryLow(memory) && alarms === 0 ? [problem('memory-low', used)] : []),
    ...(needsCompaction ? [problem('history-large', history)] : []),
  ]
}

export function partitionProblems({
  totals,
  shortest,
}: ReturnType<TopicCounts['findings']>): Problem[] {
  const counts = [
    ['lost', totals.lost],
    ['offline', totals.offline],
    ['under-replicated', totals.underReplicated],
    ['rebuilding', totals.rebuilding],
  ] as const
  return counts.flatMap(([state, count]) => {
    if (count === 0) return []
    const subject = count === 1 ? '1 partition is' : `${count} partitions are`
    const fewest =
      state === 'under-replicated' && shortest
        ? `, with as few as ${shortest.replicas} of ${shortest.wanted} replicas`
        : ''
    return problem(`partitions-${state}`, `${subject} ${state}${fewest}`)
  })
}

const maxNamedTopics = 100

export function singleCopyProblems({
  singleCopies = [],
}: ReturnType<TopicCounts['findings']>): Problem[] {
  const { length } = singleCopies
  if (length === 0) return []
  const maskedDetail = `${length === 1 ? '1 topic has' : `${length} topics have`} one replica`
  const more = length > maxNamedTopics ? [`and ${length - maxNamedTopics} more`] : []
  const names = [...singleCopies.slice(0, maxNamedTopics), ...more].join(', ')
  return [namingProblem('topics-single-copy', `${maskedDetail}: ${names}`, { maskedDetail })]
}

export function heldProblems({
  partitions,
  awaited,
  failure,
}: ReturnType<TopicCounts['waiting']>): Problem[] {
  if (partitions.length === 0) return []
  const state =
    awaited.length > 0 ? `waiting for ${awaited.join(', ')}` : 'comparing and copying records'
  // The error can name a topic too.
  const detail = `${namePartitions(partitions)}: ${state}${failure ? ` (${failure})` : ''}`
  const count = partitions.length === 1 ? '1 partition' : `${partitions.length} partitions`
  const fields = { maskedDetail: `${count}: ${state}`, awaited }
  return [namingProblem('partitions-waiting', detail, fields)]
}
