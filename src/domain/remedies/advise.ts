// The catalogue of remedies. Their IDs are for the source and the tests, and are never printed.

import { commandRemedies } from './commands.js'
import { migrationRemedies } from './migration.js'
import { problemRemedies } from './problems.js'
import { recoveryRemedies } from './recovery.js'
import { type Remedy, textOf, type Values } from './remedy.js'
import { startupRemedies } from './startup.js'

export const remedies = {
  ...problemRemedies,
  ...startupRemedies,
  ...migrationRemedies,
  ...recoveryRemedies,
  ...commandRemedies,
}

type RemedyId = keyof typeof remedies
type NameOf<Id extends RemedyId> = (typeof remedies)[Id] extends Remedy<infer Name> ? Name : never

/** Returns the text of a remedy. */
export function advise<Id extends RemedyId>(
  id: Id,
  ...[values]: [NameOf<Id>] extends [never] ? [] : [Values<NameOf<Id>>]
): string {
  return textOf(remedies[id] as Remedy<string>, values ?? {})
}
