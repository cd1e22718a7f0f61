import { fromByteString, prefixRange, toByteString } from '../base/encoding/bytes.js'
import { namesOneKey } from '../transfer/keys/prefix-rule.js'
import type { RangeRequest, RangeResponse } from '../wire/index.js'

/** Asks the cluster whether a stored name selects one key: see {@link namesOneKey}. */
export function isOneKey(
  store: { range(request: Partial<RangeRequest>): Promise<RangeResponse> },
  stored: Buffer,
  revisions: readonly number[],
): Promise<boolean> {
  return namesOneKey(toByteString(stored), revisions, async ({ name, isKey }, revision) => {
    const range = isKey ? { key: fromByteString(name) } : prefixRange(name)
    return (await store.range({ ...range, revision, countOnly: true })).count > 0
  })
}
