// What the fixtures of rollout state format 2 hold.
import type { InstanceReport } from '../../src/settings/fleet/instance-report.js'
import type { RolloutRecord } from '../../src/settings/fleet/rollout-record.js'

export const state = (revision: number) => ({
  revision,
  marks: [{ keys: 1, modRevision: revision }],
})

const record: RolloutRecord = {
  prefixes: ['web/'],
  stable: { id: 3, state: state(2) },
  trial: {
    id: 6,
    version: { id: 5, state: state(4) },
    stage: {
      name: 'halted',
      cause: 'failed',
      failure: { reason: 'the program exited', instance: 'a-1-1f' },
    },
    lost: 1,
    repeats: 2,
  },
  invited: [{ id: 7, instance: 'b-2-2e' }],
  wave: ['a-1-1f'],
}

const report: InstanceReport = {
  host: 'a',
  pid: 1,
  prefixes: ['web/'],
  running: state(2),
  exited: true,
  member: {
    health: 'ready',
    runs: [3],
    accepts: 7,
    refuses: 3,
    failure: { trial: 6, reason: 'the program exited', stableFailsToo: false },
    recoveredIn: 6,
    bakeLeftMs: 5000,
  },
}

/** Oldest first. A later one has the optional fields that its release has added. */
export const rolloutFixtures = [
  { name: 'rollout-2', record, report },
  {
    name: 'rollout-2-0.12.0',
    record: {
      ...record,
      trial: { ...record.trial, pioneers: ['a-1-1f'], lastBake: 7, followsUndo: true },
    },
    report: { ...report, member: { ...report.member, outlasted: 7, isFaltering: true } },
  },
]
