import { vi } from 'vitest'
import { RaftLog } from '../../../src/consensus/raft/log.js'
import { BackupMonitor } from '../../../src/extras/backup/monitor/monitor.js'
import { IdentityGate } from '../../../src/member/admission/identity-gate.js'
import { OwnDirectory } from '../../../src/member/admission/own-directory.js'
import { PeerRejections } from '../../../src/member/peers/peer-rejections.js'
import { Readiness } from '../../../src/topics/controller/health/readiness.js'
import { patch, patchAll } from '../check/patch.js'
import type { ExplorerBug } from '../run/exploration.js'

/** Bugs in what protects a cluster when volumes are lost or replaced. */
export const volumeBugs: readonly ExplorerBug[] = [
  {
    name: 'members of different bootstraps form one cluster',
    steps: '3: blackout, wipe ab, confirm ab, blackout, start ac',
    violation: 'rule 1, members of one cluster serve different data',
    inject: () => ({
      [Symbol.dispose]: patchAll(
        () => openGate((gate) => !gate.isEmpty),
        // Raft would otherwise notice that the logs differ.
        () => patch(RaftLog.prototype, 'hasOtherVersionOf', () => () => false),
        // The introduction fails, and the member carries on.
        () =>
          patch(PeerRejections.prototype, 'onSecondCluster', () => () => {
            throw new Error('no mismatch')
          }),
      ),
    }),
  },
  {
    name: 'an empty member votes under its old ID',
    steps: '3: kill c, blackout, wipe a, start a, wait, start c',
    violation: 'rule 1, a cluster loses acknowledged writes',
    // Only the check at startup remains, which needs a reachable peer.
    inject: () => ({
      [Symbol.dispose]: patchAll(
        () => openGate(() => true),
        () => patch(IdentityGate.prototype, 'start', () => () => {}),
      ),
    }),
  },
  {
    name: 'a member ignores the bootstrap in its log',
    steps: '3: blackout, wipe ab, confirm ab, start c, wait',
    violation: 'rule 1, a member finds that its leader lacks committed writes',
    inject: ignoreBootstrap,
  },
  {
    name: 'the status passes before the cluster has a snapshot',
    steps: '1 backup auto: snapshot, wait, slow-uploads, restore-file, lose-all',
    violation: 'rule 5, the status passes, but another history is restored',
    inject: () => vi.spyOn(BackupMonitor.prototype, 'restoreProblems').mockReturnValue([]),
  },
  {
    name: 'a replacement is ready without its replicas',
    steps: '3 topics: replace-volumes',
    violation: 'rule 11, a replacement is ready without its replicas',
    inject: () => vi.spyOn(Readiness.prototype, 'obstacle').mockResolvedValue(undefined),
  },
]

function openGate(when: (gate: IdentityGate) => boolean): () => void {
  const patches = ['accepts', 'isOpenTo', 'mayCarry'].map((name) => () => {
    return patch<(this: IdentityGate, ...given: unknown[]) => boolean>(
      IdentityGate.prototype,
      name,
      (original) =>
        function (...given) {
          return original.apply(this, given) || when(this)
        },
    )
  })
  return patchAll(...patches)
}

function ignoreBootstrap(): Disposable {
  const { get } = Object.getOwnPropertyDescriptor(OwnDirectory.prototype, 'standing')
  return vi.spyOn(OwnDirectory.prototype, 'standing', 'get').mockImplementation(function () {
    return { ...get.call(this), bootstrapId: 0n, upgraded: true }
  })
}
