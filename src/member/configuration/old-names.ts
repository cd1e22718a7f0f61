// Translates the names that etcd 3.4 to 3.6 used for settings that etcd has since renamed.

import { quote } from '../../base/encoding/quoting.js'
import { type FeatureGate, givenGates } from './settings/feature-gates.js'
import type { RawValue } from './settings/settings.js'
import { booleanValue, readValue } from './syntax/values.js'

/** Unvalidated values by flag name, whether or not the flag is a setting. */
export type GivenValues = ReadonlyMap<string, RawValue>

const formerlyExperimental: readonly string[] = [
  'backend-bbolt-freelist-type',
  'bootstrap-defrag-threshold-megabytes',
  'compact-hash-check-time',
  'compaction-batch-limit',
  'compaction-sleep-interval',
  'corrupt-check-time',
  'distributed-tracing-address',
  'distributed-tracing-instance-id',
  'distributed-tracing-sampling-rate',
  'distributed-tracing-service-name',
  'downgrade-check-time',
  'enable-distributed-tracing',
  'max-learners',
  'memory-mlock',
  'peer-skip-client-san-verification',
  'snapshot-catchup-entries',
  'stop-grpc-service-on-defrag',
  'txn-mode-write-with-shared-buffer',
  'wait-cluster-ready-timeout',
  'warning-apply-duration',
  'warning-unary-request-duration',
  'watch-progress-notify-interval',
]

/** Maps each old name to the present one. */
export const renamedFlags: ReadonlyMap<string, string> = new Map([
  ...formerlyExperimental.map((name) => [`experimental-${name}`, name] as const),
  // etcd's configuration file spells this one differently from the flag.
  ['experimental-snapshot-catch-up-entries', 'snapshot-catchup-entries'],
  ['log-output', 'log-outputs'],
])

/** Boolean flags that became feature gates. */
export const gateFlags: ReadonlyMap<string, FeatureGate> = new Map([
  ['compact-hash-check-enabled', 'CompactHashCheck'],
  ['experimental-compact-hash-check-enabled', 'CompactHashCheck'],
  ['experimental-enable-lease-checkpoint', 'LeaseCheckpoint'],
  ['experimental-enable-lease-checkpoint-persist', 'LeaseCheckpointPersist'],
  ['experimental-initial-corrupt-check', 'InitialCorruptCheck'],
  ['initial-corrupt-check', 'InitialCorruptCheck'],
])

export function presentName(name: string): string {
  return renamedFlags.get(name) ?? name
}

export interface Translation {
  /** By present name. */
  readonly values: GivenValues
  readonly problems: readonly string[]
  readonly warnings: readonly string[]
}

/**
 * Merges `flags` over `others` (variables or file keys) under their present names.
 *
 * No etcd version starts with both an experimental flag and its successor on the command line, so
 * that is an error. Most versions skip variables and keys that they do not know, so there the
 * present name wins with a warning.
 */
export function translateOldNames(others: GivenValues, flags: GivenValues): Translation {
  const given = new Map([...others, ...flags])
  const values = new Map([...given].filter(([name]) => !isOldName(name)))
  const problems: string[] = []
  const warnings: string[] = []
  /** Whether the value of the old name applies, given the value of its successor. */
  const applies = (name: string, old: RawValue, present: string, rival: RawValue | undefined) => {
    if (rival === undefined) return true
    const isFlag = flags.has(name)
    const isRivalFlag = flags.get(present) === rival
    if (isFlag && !isRivalFlag) return true
    if (isFlag && name.startsWith('experimental-')) {
      problems.push(`${old.origin}: cannot be combined with ${rival.origin}, which replaces it`)
    } else warnings.push(`${old.origin} has no effect: ${rival.origin} replaces it`)
    return false
  }
  const gates = given.get('feature-gates')
  const explicitGates = givenGates(gates?.text ?? '')
  for (const [name, old] of given) {
    const present = renamedFlags.get(name)
    if (present !== undefined && applies(name, old, present, given.get(present))) {
      values.set(present, old)
    }
    const gate = gateFlags.get(name)
    if (gate === undefined || old.text === '') continue
    const read = readValue(booleanValue(), old.text)
    if ('problem' in read) problems.push(`${old.origin}: ${read.problem}, not ${quote(old.text)}`)
    else if (applies(name, old, 'feature-gates', explicitGates.has(gate) ? gates : undefined)) {
      const earlier = values.get('feature-gates')
      const text = `${earlier === undefined ? '' : `${earlier.text},`}${gate}=${read.value}`
      values.set('feature-gates', { text, origin: earlier?.origin ?? old.origin })
    }
  }
  return { values, problems, warnings }
}

function isOldName(name: string): boolean {
  return renamedFlags.has(name) || gateFlags.has(name)
}
