import { MetastoreError } from '../../base/errors/errors.js'
import { isOlder } from '../../base/version.js'
import type { Engine } from '../engine/engine.js'
import type { CommandKind } from './commands/command-spec.js'
import { clusterVersionRow, downgradeRow } from './rows/rows.js'

/**
 * Version information for mixed-version clusters. `version` is the metastore version, which
 * determines the commands that can be written to the log. `apiVersion` is the etcd API version
 * served; its minimum across members is etcd's cluster version. The two are independent.
 */
export interface Release {
  readonly version: string
  readonly apiVersion: string
  /** The first metastore version that supports each kind of command. */
  readonly introducedIn: Readonly<Record<CommandKind, string>>
}

/** The initial release. Every member supports its commands. */
export const firstVersion = '0.1.0'

/** Once the state requires this version, a lease records the index of its grant, and an expiry names it. */
export const namedGrantsVersion = '0.1.1'

/** The first version that lets users write under `__metastore/` in a cluster without topics. */
export const userPrefixVersion = '0.2.0'

/** The first version that applies essential topic writes while the NOSPACE alarm is raised. */
export const quotaBypassVersion = '0.2.1'

/** The first version that records revision info and supports rollback. */
export const historyVersion = '0.3.0'

/** The first version that records clock glitches, after which revision times can decrease. */
export const clockGlitchVersion = '0.4.0'

/** The first version whose rollback skips rollout state keys. */
export const rolloutRecordsVersion = '0.10.0'

/** The first version that can limit a transaction's scans when it applies it. */
export const scanLimitVersion = '0.11.0'

/** The first version that has schemas and quotas for prefixes. */
export const rulesVersion = '0.11.0'

/** The first version that charges a command's costs to its caller when it applies it. */
export const chargesVersion = '0.12.0'

/** Once the state requires this version, apply keeps the settings under a schema off leases. Its rollback can replace them. */
export const leasedSettingsVersion = '0.12.0'

/** The first version whose schemas can leave references to the instances. */
export const expandingSchemaVersion = '0.12.0'

/** The first version that keeps a schema's `exact_formats`. */
export const exactFormatsVersion = '0.12.0'

/** The first version that has prefix owners and token logins. */
export const ownersVersion = '0.12.0'

/** The first version that can revoke a single token. */
export const logOutVersion = '0.12.0'

/** The first version that records which revisions are imports. */
export const importKindVersion = '0.12.0'

/** The locally applied cluster version, such as 3.7.0. Undefined until it is set. */
export function clusterVersion(engine: Pick<Engine, 'get'>): string | undefined {
  return engine.get(clusterVersionRow)?.toString()
}

/** The locally applied downgrade target version. Undefined if no downgrade is in progress. */
export function downgradeTarget(engine: Pick<Engine, 'get'>): string | undefined {
  return engine.get(downgradeRow)?.toString()
}

/** @throws MetastoreError `program-too-old` */
export function requireVersion(version: string, required: string, what: string): void {
  if (!isOlder(version, required)) return
  const message = `${what} needs metastore ${required} or later, and this is ${version}`
  throw new MetastoreError('program-too-old', message)
}
