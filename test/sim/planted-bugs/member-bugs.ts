import { hasCode } from '../../../src/base/errors/errors.js'
import { RaftNode } from '../../../src/consensus/driver/index.js'
import {
  type ChangeResult,
  type Configuration,
  type ConfigurationChange,
  type MemberProgress,
  Raft,
} from '../../../src/consensus/raft/index.js'
import { RaftState } from '../../../src/consensus/raft/raft-state.js'
import { MinVersion } from '../../../src/member/data-directory/min-version.js'
import { type ApplyOutcome, KeyValueState, Rejection } from '../../../src/store/mvcc/index.js'
import { coreOf } from '../check/core-of.js'
import { patch, patchAll } from '../check/patch.js'
import { SimulatedPeers } from '../world/peers.js'
import type { PlantedBug } from './planted-bug.js'

type Propose = (this: Raft, change: ConfigurationChange, attachment?: unknown) => ChangeResult
type SetConfiguration = (this: RaftState, configuration: Configuration, index: number) => void
type Apply = (this: KeyValueState, ...entry: Parameters<KeyValueState['apply']>) => unknown

const scenario = { changesMembers: true }

export const memberBugs: readonly PlantedBug[] = [
  {
    name: 'concurrent membership changes',
    effect: 'a leader proposes a membership change before the previous one is applied',
    members: 3,
    scenario,
    inject: () =>
      patch<Propose>(Raft.prototype, 'proposeConfigurationChange', (propose) => {
        return function (change, attachment) {
          const result = propose.call(this, change, attachment)
          const { leaderState } = coreOf(this)
          if (leaderState === undefined || result.outcome !== 'accepted') return result
          leaderState.pendingChangeIndex = 0
          propose.call(this, { ...change, context: new Uint8Array() })
          return result
        }
      }),
  },
  {
    name: 'a learner votes',
    effect: 'learners count toward the quorum',
    members: 3,
    scenario,
    inject: () =>
      patch<SetConfiguration>(RaftState.prototype, 'setConfiguration', (set) => {
        return function (configuration, index) {
          const { voters, learners } = configuration
          set.call(
            this,
            { ...configuration, voters: [...voters, ...learners], learners: [] },
            index,
          )
        }
      }),
  },
  {
    name: 'a removed member keeps running',
    effect: 'a member does not stop when it is removed',
    members: 3,
    scenario,
    inject: () =>
      patchAll(
        () => patch<() => void>(RaftNode.prototype, 'stopAfterRemoval', () => () => {}),
        () => patch<() => void>(SimulatedPeers.prototype, 'reportRemoval', () => () => {}),
      ),
  },
  {
    name: 'promoted without data',
    effect: 'the leader treats every learner as caught up',
    members: 3,
    scenario,
    inject: () =>
      patch<(this: Raft) => MemberProgress[]>(Raft.prototype, 'progress', (progress) => {
        return function () {
          const match = coreOf(this).log.lastIndex
          return progress.call(this).map((each) => ({ ...each, match, state: 'replicate' }))
        }
      }),
  },
  {
    name: 'unknown entry skipped',
    effect: 'an older release rejects an unknown entry and continues',
    members: 3,
    // All members must be upgraded before one is rolled back, and that one must find the new
    // entries in its log.
    scenario: {
      mixedVersions: true,
      checksCorruption: true,
      faults: ['crash'],
      faultIntervalMs: 1200,
      faultPhaseMs: 30_000,
      engines: ['memory', 'memory', 'memory'],
      snapshotThresholdBytes: 1024 ** 3,
    },
    inject: () =>
      patchAll(
        () => patch<() => Promise<void>>(MinVersion.prototype, 'raise', () => async () => {}),
        () =>
          patch<Apply>(KeyValueState.prototype, 'apply', (apply) => {
            return function (index, term, command) {
              try {
                return apply.call(this, index, term, command)
              } catch (error) {
                if (!hasCode(error, 'program-too-old')) throw error
                apply.call(this, index, term, undefined)
                return {
                  response: new Rejection('unimplemented'),
                  eventCount: 0,
                } satisfies Partial<ApplyOutcome>
              }
            }
          }),
      ),
  },
]
