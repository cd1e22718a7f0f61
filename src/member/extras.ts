import type { ClusterMember } from './data-directory/member-identity.js'
import type { DecideExtras } from './decide/decide-start.js'
import type { MemberEnvironment } from './environment.js'
import type { InstallExtras } from './install/install-directory.js'
import type { OpenExtras } from './open/open-data.js'
import type { Startup } from './startup.js'

/** A member's only way to backup and recovery. Each step declares the part that it calls, and `src/extras/` implements them. */
export interface MemberExtras extends DecideExtras, InstallExtras, OpenExtras {
  /** Returns the function that opens `--backup-directory` for each attempt to start. */
  readonly backupOpener: (
    run: Pick<Startup, 'configuration' | 'environment'>,
  ) => (cleanup: AsyncDisposableStack) => Promise<Startup['backupTarget']>
  /**
   * Called once a removed member has closed its data directory.
   * @param known the members that the store has listed, if it was open
   */
  readonly reportRemoval: (startup: Startup, known: readonly ClusterMember[]) => Promise<void>
}

/** Everything that `Member.start` needs. */
export interface FullEnvironment extends MemberEnvironment {
  readonly extras: MemberExtras
}
