import type { MemberEnvironment } from '../environment.js'
import type * as RecoverySteps from './member-steps.js'

/** A simulation supplies the module, because simulated time would not wait for an import. */
export async function loadRecovery({
  recoverySteps,
}: MemberEnvironment & { readonly recoverySteps?: typeof RecoverySteps }): Promise<
  typeof RecoverySteps
> {
  return recoverySteps ?? import('./member-steps.js')
}
