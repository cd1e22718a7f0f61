import { planWrite } from '../mvcc/index.js'
import type { Steps } from '../mvcc/steps.js'
import { writesOnlyClientKeys } from './written-keys.js'

/** What a write does to settings. With `client-keys`, it could change only keys that no schema checks. */
export type Effect = 'edits' | 'no-edits-yet' | 'client-keys'

/** @throws MetastoreError the errors of {@link planWrite} */
export function* effectOf(
  ...[reader, readable, write]: Parameters<typeof planWrite>
): Steps<Effect> {
  if (yield* writesOnlyClientKeys(reader, readable, write.command)) return 'client-keys'
  const plan = yield* planWrite(reader, readable, write)
  return plan.schemas.length > 0 || plan.leasedSetting !== undefined ? 'edits' : 'no-edits-yet'
}
