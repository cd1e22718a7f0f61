// Commands that only earlier releases propose. They cannot be migrated: logs and archives replay them,
// and compare the result with recorded hashes. So none of these rules may ever change.

import { isOlder } from '../../../base/version.js'
import { holdsOffsets } from '../../../domain/keys/client-keys.js'
import type { KeyValue } from '../../../wire/index.js'
import { isLeased } from '../reads/differences.js'
import { historyVersion, namedGrantsVersion } from '../release.js'
import type { CommandContext } from './command-spec.js'

function isLeasedOrOffsets(keyValue: KeyValue | undefined): boolean {
  return isLeased(keyValue) || holdsOffsets(keyValue)
}

/** The predecessors of `rollbackWithoutRollouts`, which differ in the keys that they skip. */
export const legacyRollbacks = {
  rollback: { since: historyVersion, rule: { skips: isLeased } },
  rollbackSettings: { since: '0.8.0', rule: { skips: isLeasedOrOffsets } },
  rollbackWithOffsets: {
    since: '0.9.0',
    rule: { skips: isLeasedOrOffsets, restoresOffsets: true },
  },
}

/** Whether a lease grant records no log index, because 0.1.0 may have applied it too, and wrote none. */
export function isUnnamedGrant({ requiredVersion }: CommandContext): boolean {
  return isOlder(requiredVersion, namedGrantsVersion)
}
