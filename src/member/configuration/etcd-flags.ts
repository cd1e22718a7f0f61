import { deprecationWarning, isDeprecatedFlag } from './deprecated.js'
import type { RawValue } from './settings.js'

/** Values of deprecated flags and of ignored or unsupported etcd flags, by flag name. */
export type OtherFlagValues = ReadonlyMap<string, RawValue>

/**
 * Flags that are accepted and ignored because they tune parts of etcd that do not exist here. Flags
 * that only tune an unsupported feature are harmless, because the flag that enables it is rejected.
 */
const ignored: ReadonlySet<string> = new Set([
  'backend-batch-interval',
  'backend-batch-limit',
  'backend-bbolt-freelist-type',
  'bootstrap-defrag-threshold-megabytes',
  'client-cert-file',
  'client-key-file',
  'compaction-batch-limit',
  'compaction-sleep-interval',
  'discovery-cacert',
  'discovery-cert',
  'discovery-dial-timeout',
  'discovery-fallback',
  'discovery-keepalive-time',
  'discovery-keepalive-timeout',
  'discovery-key',
  'discovery-password',
  'discovery-request-timeout',
  'discovery-user',
  'distributed-tracing-address',
  'distributed-tracing-instance-id',
  'distributed-tracing-sampling-rate',
  'distributed-tracing-service-name',
  'downgrade-check-time',
  'log-package-levels',
  'log-rotation-config-json',
  'logger',
  'max-snapshots',
  'max-wals',
  'proxy-dial-timeout',
  'proxy-failure-wait',
  'proxy-read-timeout',
  'proxy-refresh-interval',
  'proxy-write-timeout',
  'raft-read-timeout',
  'raft-write-timeout',
  'snapshot-count',
  'v2-deprecation',
])

/** Ignored boolean flags. */
const ignoredSwitches: ReadonlySet<string> = new Set([
  'debug',
  'disable-log-sampling',
  'discovery-insecure-skip-tls-verify',
  'discovery-insecure-transport',
  'enable-pprof',
  'memory-mlock',
  'peer-skip-client-san-verification',
  'pre-vote',
  'socket-reuse-address',
  'stop-grpc-service-on-defrag',
  'txn-mode-write-with-shared-buffer',
  'unsafe-no-fsync',
])

/**
 * Flags for unsupported features. They are rejected except with the listed values, which disable
 * the feature.
 */
const unsupported: ReadonlyMap<string, readonly string[]> = new Map([
  ['client-cert-allowed-cn', []],
  ['discovery', []],
  ['discovery-endpoints', []],
  ['discovery-proxy', []],
  ['discovery-srv', []],
  ['discovery-srv-name', []],
  ['discovery-token', []],
  ['peer-client-cert-file', []],
  ['peer-client-key-file', []],
  ['proxy', ['off']],
])

/** Boolean flags for unsupported features. Only `false` is accepted. */
const unsupportedSwitches: ReadonlySet<string> = new Set([
  'compact-hash-check-enabled',
  'enable-distributed-tracing',
  'enable-log-rotation',
  'enable-v2',
  'initial-corrupt-check',
])

const falseTexts = ['0', 'f', 'F', 'false', 'FALSE', 'False']

export const ignoredFlagNames: readonly string[] = [...ignored, ...ignoredSwitches].sort()

/** All unsupported flags, each with the values that disable its feature. */
export const unsupportedFlags: ReadonlyMap<string, readonly string[]> = new Map([
  ...unsupported,
  ...[...unsupportedSwitches].map((name) => [name, ['false']] as const),
])

/** Ignored and unsupported flags, split by whether they take a value. */
export const otherFlagNames: {
  readonly withValue: readonly string[]
  readonly switches: readonly string[]
} = {
  withValue: [...ignored, ...unsupported.keys()],
  switches: [...ignoredSwitches, ...unsupportedSwitches],
}

/**
 * Whether this is a recognized flag that is not a setting: either deprecated, or from any etcd
 * version.
 */
export function isOtherFlag(name: string): boolean {
  return (
    isDeprecatedFlag(name) ||
    ignored.has(name) ||
    ignoredSwitches.has(name) ||
    unsupported.has(name) ||
    unsupportedSwitches.has(name) ||
    name.startsWith('experimental-')
  )
}

/**
 * Returns an error for each unsupported flag. Ignoring them would be unsafe, because users rely on
 * the features.
 */
export function unsupportedFlagProblems(values: OtherFlagValues): string[] {
  return [...values]
    .filter(
      ([name, { text }]) =>
        !isIgnored(name) && !isDeprecatedFlag(name) && !turnsFeatureOff(name, text),
    )
    .map(([, { origin }]) => unsupportedProblem(origin))
}

/**
 * Returns at most one warning that lists all ignored flags. `file` is the configuration file that
 * set them.
 */
export function ignoredFlagsWarning(values: OtherFlagValues, file?: string): string[] {
  const given = [...values].filter(([name]) => isIgnored(name))
  if (given.length === 0) return []
  const names = given.map(([name, { origin }]) => (file === undefined ? origin : name)).join(', ')
  const place = file === undefined ? '' : ` in ${file}`
  return [`ignoring etcd settings that have no effect in metastore: ${names}${place}`]
}

/** One warning for each deprecated flag. */
export function deprecatedFlagWarnings(values: OtherFlagValues): string[] {
  return [...values]
    .filter(([name]) => isDeprecatedFlag(name))
    .map(([, { origin }]) => deprecationWarning(origin, '--row-cache-bytes'))
}

function isIgnored(name: string): boolean {
  return ignored.has(name) || ignoredSwitches.has(name)
}

function turnsFeatureOff(name: string, text: string): boolean {
  const harmless = unsupportedSwitches.has(name) ? falseTexts : (unsupported.get(name) ?? [])
  return text === '' || harmless.includes(text)
}

export function unsupportedProblem(origin: string): string {
  return `${origin}: this etcd setting is not supported by metastore`
}
