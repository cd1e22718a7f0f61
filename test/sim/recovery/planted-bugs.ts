import { vi } from 'vitest'
import * as succession from '../../../src/archive/format/catalogue/succession.js'
import * as ancestry from '../../../src/archive/format/files/ancestry.js'
import * as moment from '../../../src/archive/replay/moment.js'
import * as offsets from '../../../src/domain/keys/consumer-offsets.js'
import * as backupUrls from '../../../src/extras/backup/backup-urls.js'
import * as parents from '../../../src/extras/backup/restore/restore-parent.js'
import * as compare from '../../../src/extras/recovery/ancestry/compare.js'
import * as actions from '../../../src/extras/recovery/recover/actions.js'
import * as startCheck from '../../../src/extras/recovery/recover/check-start.js'
import * as access from '../../../src/extras/recovery/recover/plan-access.js'
import * as planner from '../../../src/extras/recovery/recover/plan-recovery.js'
import * as records from '../../../src/extras/recovery/recover/records.js'
import { RecoveryProgress } from '../../../src/extras/recovery/running/recovery-progress.js'
import { DataCopies } from '../../../src/member/data-directory/data-copies.js'
import * as sources from '../../../src/topics/controller/recovery/choose-source.js'
import type { Role } from '../../../src/wire/index.js'
import type { ExplorerBug } from '../run/exploration.js'
import { backupBugs } from './backup-bugs.js'
import { programBugs } from './programs/index.js'
import { staleBugs } from './stale-records.js'
import { volumeBugs } from './volume-bugs.js'

/** One for each rule. Most replace a module's function, which only Vitest can do. */
export const recoveryBugs: readonly ExplorerBug[] = [
  {
    name: 'any source covers every copy',
    steps: '3 backup auto: kill c, wait, blackout, recover c any, wait',
    violation: 'rule 1, a recovery ignores a copy',
    inject: () => vi.spyOn(compare, 'covers').mockReturnValue(true),
  },
  {
    name: 'a join trusts a stopped seed',
    steps: '3 backup: blackout, prepare a local, prepare b any',
    violation: 'rule 2, --from local no longer works',
    inject: trustStoppedSeed,
  },
  {
    name: 'a member ignores its replacement',
    steps: '3 backup: blackout, partition a, recover a local, wait, start bc',
    violation: 'rule 3, a replaced member starts despite the backup',
    inject: () => vi.spyOn(ancestry, 'isReplaced').mockReturnValue(false),
  },
  {
    name: 'a fork keeps the revision',
    steps: '3: kill c, blackout, recover c local',
    violation: 'rule 4, a revision is reused',
    inject: keepRevision,
  },
  {
    name: 'the status ignores absent members',
    steps: '3: blackout, recover a local',
    violation: 'rule 5, the status passes too early',
    inject: () => vi.spyOn(RecoveryProgress.prototype, 'problems', 'get').mockReturnValue([]),
  },
  {
    name: 'a plan prints no next steps',
    steps: '3: kill c, blackout, recover c local',
    violation: 'rule 6, the printed steps never end',
    inject: omitNextSteps,
  },
  {
    name: 'a plan ignores access',
    steps: '3 backup users: kill c, restrict, wait, blackout, old-access c local',
    violation: 'rule 7, access widens unannounced',
    inject: ignoreAccess,
  },
  {
    name: 'a restore keeps no access',
    steps: '1 backup users: wait, wait, restrict, blackout, recover a to',
    violation: 'rule 7, access widens by default',
    inject: ignoreAccess,
  },
  {
    name: 'a restore keeps the newest users, but with their old passwords',
    steps: '1 backup users: wait, wait, restrict, blackout, recover a to',
    violation: 'rule 7, access widens by default',
    inject: keepOldPasswords,
  },
  {
    name: 'a restore keeps the newest users, but with their old ownerships',
    steps: '1 backup users owners: wait, wait, restrict, blackout, recover a to',
    violation: 'rule 7, access widens by default',
    inject: () => keepRoles((_newest, old) => old),
  },
  {
    name: 'a restore drops the ownerships',
    steps: '1 backup users owners: wait, wait, restrict, blackout, recover a to',
    violation: 'rule 7, an ownership is lost',
    inject: () => keepRoles((newest) => newest.map((role) => ({ ...role, ownedPrefixes: [] }))),
  },
  {
    name: 'a restore ignores the mark of an abandoned backup',
    steps: '3 backup auto: move-backup',
    violation: 'rule 9, an abandoned backup is restored unasked',
    inject: () => vi.spyOn(succession, 'findAbandonment').mockResolvedValue(undefined),
  },
  {
    name: 'a clone inherits the backup URLs of its original',
    steps: '1 backup auto: blackout, clone-own-url a 1',
    violation: 'rule 9, a backup that is in use counts as abandoned',
    inject: ignoreHolder,
  },
  {
    name: 'a rehearsal records itself in its source',
    steps: '1 backup keys: rehearse, rebuild 2',
    violation: 'rule 8, a reader changes the backup',
    inject: recordInSource,
  },
  {
    name: 'recover skips the checks of the start',
    steps: '1 backup keys: rebuild 1',
    violation: 'rule 10, a member that is ready does not start',
    inject: () => vi.spyOn(startCheck, 'checkStart').mockResolvedValue({ warnings: [] }),
  },
  {
    name: 'a partition waits for no machine',
    steps: '3 topics: kill a, wait, blackout, recover a local, wait, recover b cluster',
    violation: 'rule 11, a partition does not wait for a better copy',
    inject: () => vi.spyOn(sources, 'isVouched').mockReturnValue(true),
  },
  {
    name: 'a joining member brings no partitions',
    steps: '3 topics: blackout, recover a local',
    violation: 'rule 11, a member drops its records unasked',
    inject: () => vi.spyOn(DataCopies.prototype, 'numbers').mockResolvedValue([]),
  },
  {
    name: 'going back in time keeps the later records',
    steps: '3 backup topics: wait, wait, blackout, recover a to',
    violation: 'rule 12, a record from after the chosen moment returns',
    inject: () => vi.spyOn(moment, 'lastMomentOf').mockResolvedValue(undefined),
  },
  {
    name: 'a recovery leaves consumers ahead',
    steps: '3 backup topics: wait, backup-down, wipe bc, backup-up, recover a local',
    violation: 'rule 13, a consumer skips records',
    inject: () => vi.spyOn(offsets, 'withOffsetsUpTo').mockReturnValue(undefined),
  },
  ...backupBugs,
  ...staleBugs,
  ...volumeBugs,
  ...programBugs,
]

function recordInSource(): Disposable {
  const { recordParent } = parents
  return vi
    .spyOn(parents, 'recordParent')
    .mockImplementation(({ target }, ...rest) => recordParent({ target }, ...rest))
}

function ignoreHolder(): Disposable {
  const { nextUrls } = backupUrls
  return vi
    .spyOn(backupUrls, 'nextUrls')
    .mockImplementation((last, now, dateMs) =>
      nextUrls(last && { ...last, holder: now.holder }, now, dateMs),
    )
}

/** Sets the data aside at once, and keeps no record of the copy. */
function trustStoppedSeed(): Disposable {
  const { carryOut } = actions
  return vi
    .spyOn(actions, 'carryOut')
    .mockImplementation((run, facts, plan) =>
      plan.action === 'join'
        ? carryOut(run, { ...facts, local: { kind: 'empty' } }, { ...plan, isRunning: true })
        : carryOut(run, facts, plan),
    )
}

function keepRevision(): Disposable {
  const { withFork } = records
  return vi.spyOn(records, 'withFork').mockImplementation((...args) => {
    const seed = withFork(...args)
    const forks = seed.ancestry.map((fork) => ({ ...fork, revision: fork.parent.end.revision }))
    return { ...seed, ancestry: forks }
  })
}

function ignoreAccess(): Disposable {
  return vi.spyOn(access, 'planAccess').mockImplementation((_facts, plan) => plan)
}

function keepOldPasswords(): Disposable {
  const { planAccess } = access
  return vi.spyOn(access, 'planAccess').mockImplementation((facts, given, found, keepsAccess) => {
    const plan = planAccess(facts, given, found, keepsAccess)
    if (plan.action !== 'seed' || !plan.keptAccess) return plan
    const users = plan.keptAccess.users.map(
      (user) => found.source.auth.users.find(({ name }) => name.equals(user.name)) ?? user,
    )
    return { ...plan, keptAccess: { ...plan.keptAccess, users } }
  })
}

function keepRoles(choose: (newest: readonly Role[], old: readonly Role[]) => readonly Role[]) {
  const { planAccess } = access
  return vi.spyOn(access, 'planAccess').mockImplementation((facts, given, found, keepsAccess) => {
    const plan = planAccess(facts, given, found, keepsAccess)
    if (plan.action !== 'seed' || !plan.keptAccess) return plan
    const roles = choose(plan.keptAccess.roles, found.source.auth.roles)
    return { ...plan, keptAccess: { ...plan.keptAccess, roles } }
  })
}

function omitNextSteps(): Disposable {
  const { planRecovery } = planner
  return vi
    .spyOn(planner, 'planRecovery')
    .mockImplementation((facts) => ({ ...planRecovery(facts), next: [] }))
}
