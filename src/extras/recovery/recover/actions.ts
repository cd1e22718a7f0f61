// What a plan changes on this machine. The member's next start does the rest, as the recovery record says.

import { invariant, MetastoreError, messageOf } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import { randomPositiveId } from '../../../base/random.js'
import { DataCopies } from '../../../member/data-directory/data-copies.js'
import { checkInstall, clearLeftovers } from '../../../member/data-directory/install.js'
import { type DirectoryLocation, locationOf } from '../../../member/data-directory/location.js'
import { LockedDirectories } from '../../../member/data-directory/locked-directories.js'
import {
  RecoveryFile,
  type RecoveryRecord,
  type SeedRecord,
  type Swap,
} from '../../../member/data-directory/recovery-record.js'
import {
  discardStaged,
  finishSwap,
  hasMemberFiles,
  locationWithin,
} from '../../../member/data-directory/swap.js'
import { checkVersions } from '../../../member/data-directory/version-check.js'
import { identityFromFlags } from '../../../member/decide/facts.js'
import { offerOf } from '../ancestry/offers.js'
import { ownOffer, waivedOffers } from './copies.js'
import type { RecoveryFacts } from './facts.js'
import type { Run } from './look.js'
import type { JoinPlan, SeedPlan } from './plan.js'
import { isReturn } from './record-losses.js'
import { consentTo, joinRecord, seedRecord, withFork } from './records.js'
import { type Staged, stageRestore } from './stage.js'

export interface Prepared {
  /** The folder that now holds the member's old data. */
  readonly setAside: string | undefined
  readonly warnings: readonly string[]
}

/**
 * Can be repeated. Returns undefined, with the member as it was, if the backup has rejected a seed's claim.
 * @throws MetastoreError `data-directory-unusable` if the member is running, or the error of a restore
 */
export function carryOut(
  run: Run,
  facts: RecoveryFacts,
  plan: SeedPlan | JoinPlan,
): Promise<Prepared | undefined> {
  const location = locationOf(run.configuration, run.environment.disk)
  return whileLocked(location, async (file) => {
    if (plan.action === 'seed') return prepareSeed(run, facts, plan, location, file)
    const record = joinRecord(facts, plan)
    // A seed that has yet to start may never do so, and then this data may be needed.
    const setAside = await commit(location, file, record, plan.isRunning ? {} : undefined)
    await run.register.offer(facts, offerOf(facts, record, record.own?.history))
    for (const offer of waivedOffers(facts)) await run.register.withdraw(facts, offer)
    return { setAside, warnings: [] }
  })
}

async function prepareSeed(
  run: Run,
  facts: RecoveryFacts,
  plan: SeedPlan,
  location: DirectoryLocation,
  file: RecoveryFile,
): Promise<Prepared | undefined> {
  const { configuration, environment, register } = run
  const id = toHexId(randomPositiveId(environment.random))
  const draft = seedRecord(facts, plan, identityFromFlags(configuration), {
    id,
    isClaimed: register.isOpen(facts),
  })
  const { history, revision, warnings, from } = await sourceOf(run, facts, plan, draft)
  const givenUp = draft.isDeliberate ? consentTo(facts, history) : []
  const record = withFork(facts, draft, history, {
    givenUp,
    // The start replaces the users in the entry that raises the revision.
    revision: plan.keptAccess ? revision + 1 : revision,
    isReturn: facts.named && isReturn(facts.named),
    dateMs: environment.clock.dateMs(),
  })
  await register.offer(facts, offerOf(facts, record, undefined))
  await register.claim(facts, record)
  if (record.isClaimed && !register.isOpen(facts)) return undefined
  return {
    setAside: await commit(location, file, record, from === undefined ? undefined : { from }),
    warnings,
  }
}

async function sourceOf(
  run: Run,
  facts: RecoveryFacts,
  plan: SeedPlan,
  draft: SeedRecord,
): Promise<Staged & Pick<Swap, 'from'>> {
  const { own } = draft
  if (plan.source === 'local' || plan.isRestored) {
    const history = plan.isRestored ? ownOffer(facts).history : own?.history
    invariant(history !== undefined, 'the chosen source was found')
    return { history, revision: 0, warnings: [], from: plan.isRestored ? undefined : own?.copy }
  }
  try {
    return { ...(await stageRestore(run, facts, draft)), from: 'staged' }
  } catch (cause) {
    if (own === undefined || !(cause instanceof MetastoreError)) throw cause
    const message = `${messageOf(cause)}\nThe local data is unchanged. To recover from it instead: ${facts.command} --from local`
    throw new MetastoreError(cause.code, message, { cause })
  }
}

/** Writing the record is the commit point. Returns the folder to which a swap has moved the directory's data. */
async function commit(
  location: DirectoryLocation,
  file: RecoveryFile,
  record: RecoveryRecord,
  swap: Pick<Swap, 'from'> | undefined,
): Promise<string | undefined> {
  if (swap === undefined) return file.write(record).then(() => undefined)
  const number = (await hasMemberFiles(location))
    ? await new DataCopies(location).nextNumber()
    : undefined
  const isMoved = typeof swap.from !== 'number'
  const own = record.own && {
    ...record.own,
    copy: isMoved ? (record.own.copy ?? number) : undefined,
  }
  await file.write({ ...record, own, isMoved, isReady: false, swap: { ...swap, isCleared: false } })
  await finishSwap(location, file)
  return number === undefined ? undefined : locationWithin(location, number).dataDirectory
}

/** Completes the swap of an interrupted run, which leaves the directories unreadable until then. */
export async function finishInterrupted(location: DirectoryLocation): Promise<void> {
  if ((await RecoveryFile.open(location)).record?.swap === undefined) return
  await LockedDirectories.acquire(location, async (locked) => {
    await finishSwap(location, await RecoveryFile.open(location))
    await locked.release()
  })
}

export async function whileLocked<T>(
  location: DirectoryLocation,
  work: (file: RecoveryFile) => Promise<T>,
): Promise<T> {
  // Damaged data is accepted, but not a directory that was never a member's.
  await ((await hasMemberFiles(location)) ? checkVersions(location) : checkInstall(location))
  return LockedDirectories.acquire(location, async (locked) => {
    const file = await RecoveryFile.open(location)
    await finishSwap(location, file)
    await discardStaged(location)
    if (!(await hasMemberFiles(location))) await clearLeftovers(locked)
    const result = await work(file)
    await discardStaged(location)
    await locked.release()
    return result
  })
}
