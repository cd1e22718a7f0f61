import { appliedLogBytes } from '../archive/writer/index.js'
import { lazy } from '../base/async/lazy.js'
import type { MemberExtras } from '../member/extras.js'
import type { OpenedData, ServingExtras } from '../member/open/open-data.js'
import { ArchiveMemory } from './backup/archive-memory.js'
import { Backups } from './backup/backups.js'
import { probeIfWritable } from './backup/live-writer.js'
import { backupOpener } from './backup/open-backup-target.js'
import { readArchive } from './backup/read-archive.js'
import { Fence } from './recovery/fence/fence.js'
import { type BackupComparison, holdIfBehindBackup } from './recovery/fence/old-disk.js'
import { publishAsSeed, writerPublication } from './recovery/fence/publish-recovery.js'
import { loadRecovery } from './recovery/recover/load-steps.js'
import {
  awaitedMachines,
  isRemovedCertificate,
  readmit,
  requireNotRemoved,
} from './recovery/running/readmit.js'
import { describeData, describeIfWaiting } from './recovery/running/recovered-peers.js'
import { RecoveryProgress } from './recovery/running/recovery-progress.js'
import { recoverySourcesOf } from './recovery/running/recovery-sources.js'
import { beginSeeding, concludeRecovery, finishSeeding } from './recovery/running/seed-cluster.js'

const loadSnapshotRestore = lazy(() => import('./backup/restore/restore.js'))
const loadArchiveRestore = lazy(() => import('./backup/restore/restore-latest.js'))

/** Loads the modules that few starts need. A simulation calls this in advance, because its time would not wait for an import. */
export async function preloadExtras(): Promise<void> {
  await Promise.all([loadSnapshotRestore(), loadArchiveRestore(), loadRecovery()])
}

export const extras: MemberExtras = {
  backupOpener,
  readArchive,
  hasLiveWriter: probeIfWritable,
  resumeRecovery: async (...given) => (await loadRecovery()).resumeRecovery(...given),
  restoreArchive: async (options) => (await loadArchiveRestore()).restoreLatest(options),
  async restoreSnapshot(options) {
    const { restoreDataDirectory } = await loadSnapshotRestore()
    const onRestored = () => options.environment.signal?.throwIfAborted()
    return restoreDataDirectory({ ...options, raisedBy: 0, onRestored })
  },
  describeWaiting: describeIfWaiting,
  describeData,
  readmit,
  requireNotRemoved,
  awaitedMachines,
  isRemovedCertificate,
  attach(startup, peers, rejections) {
    const { configuration, environment, problems } = startup
    const memory = new ArchiveMemory(startup)
    const fence = new Fence(startup, peers, rejections, memory)
    problems.register(() => fence.problems)
    let published: Promise<void> | undefined
    let comparison: BackupComparison = {}
    let progress: RecoveryProgress | undefined
    return {
      appliedLogBytes:
        configuration.backups?.continuous &&
        (environment.tuning?.archive?.appliedLogBytes ?? appliedLogBytes),
      storeOpened(store) {
        progress = new RecoveryProgress(startup, store, peers)
        problems.register(() => progress?.problems ?? [])
        return progress
      },
      async beforePeers(opened) {
        await memory.load()
        fence.beginWait()
        comparison = await holdIfBehindBackup(opened, memory)
      },
      async admit(data) {
        await beginSeeding(data)
        const [publishing] = await Promise.all([publishAsSeed(data), fence.guard(data.store)])
        // A recovery that has replaced the member explains more, and so is reported first.
        if (comparison.outdated !== undefined) throw comparison.outdated
        published = publishing.published
      },
      serve: (data) => serve(data, { memory, fence, progress, published, comparison }),
    }
  },
  reportRemoval: async (...given) => (await loadRecovery()).reportStrandedWrites(...given),
}

interface Admitted {
  readonly memory: ArchiveMemory
  readonly fence: Fence
  readonly progress: RecoveryProgress | undefined
  readonly published: Promise<void> | undefined
  readonly comparison: BackupComparison
}

function serve(data: OpenedData, admitted: Admitted): ServingExtras {
  const { memory, fence, progress, published, comparison } = admitted
  const { configuration, backupTarget: target, store } = data
  const backups =
    configuration.backups &&
    target &&
    new Backups(data, configuration.backups, target, memory, {
      checkBackup: (signal) => fence.checkBackup(signal),
      askAgain: () => fence.askAgain(),
      isUnpublished: () => fence.isUnpublished(store),
      isIgnored: () => fence.problems.length > 0,
      publish: writerPublication(data, target),
      readOffersIfDue: async (signal) => progress?.readOffersIfDue(target, signal),
    })
  return {
    partitionSources: () => recoverySourcesOf(data, comparison.archivedEnds),
    async start(topics, caughtUp) {
      backups?.start(topics)
      await finishSeeding(data, topics)
      // Until its fork is published, only a seed's offer shows the old members that it serves.
      concludeRecovery(
        data,
        caughtUp.then(() => published),
      )
    },
    close: async () => backups?.close(),
  }
}
