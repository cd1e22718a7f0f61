import { RaftLog } from '../../../src/consensus/raft/log.js'
import { IdentityGate } from '../../../src/member/admission/identity-gate.js'
import { PeerRejections } from '../../../src/member/peers/peer-rejections.js'
import { patch, patchAll } from '../check/patch.js'

export interface VolumeBug {
  readonly name: string
  /** Matches the failure that it causes. */
  readonly symptom: RegExp
  /** Returns a function that removes the bug. */
  readonly inject: () => () => void
}

function openGate(when: (identityGate: IdentityGate) => boolean): () => void {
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

/** Bugs that the simulation of lost volumes must find. */
export const volumeBugs: readonly VolumeBug[] = [
  {
    name: 'members of different bootstraps form one cluster',
    symptom: /members serve different data|lacks acknowledged|cannot be recovered/,
    inject: () =>
      patchAll(
        () => openGate((identityGate) => !identityGate.isEmpty),
        // Raft would otherwise notice that the logs differ.
        () => patch(RaftLog.prototype, 'hasOtherVersionOf', () => () => false),
        // The introduction fails, and the member carries on.
        () =>
          patch(PeerRejections.prototype, 'onSecondCluster', () => () => {
            throw new Error('no mismatch')
          }),
      ),
  },
  {
    name: 'an empty member votes under its old ID',
    symptom: /lacks acknowledged .*, although most volumes are intact/,
    // Only the check at startup remains, which needs a reachable peer.
    inject: () =>
      patchAll(
        () => openGate(() => true),
        () => patch(IdentityGate.prototype, 'start', () => () => {}),
      ),
  },
]
