// What the fixtures `rollout` and `crash-note` hold.
import type { Candidate, RolloutRecord } from '../../src/client/rollout/state/rollout-record.js'

const state = (revision: number) => ({ revision, marks: [{ keys: 1, modRevision: revision }] })

export const record: RolloutRecord = {
  prefixes: ['web/'],
  good: state(2),
  worked: [state(3)],
  failure: state(4),
  candidate: {
    state: state(5),
    attempts: [{ id: '1f', host: 'a', pid: 1, phase: 'stopped' }],
    readyMs: 250,
    verdict: { kind: 'crashed', reason: 'the program exited', host: 'b', pid: 2 },
    liftedAt: 6,
    stranded: 'c',
  },
}

const snapshot = (revision: number, value: string) => ({
  revision,
  fromCache: true,
  layers: [[{ key: Buffer.from('web/a'), value: Buffer.from(value), modRevision: revision }]],
})

export const cached = { ...snapshot(3, 'new'), earlier: snapshot(2, 'old') }

/** The fixture `crash-note` holds this record, and its candidate as a note. */
export const recordOnTrial: RolloutRecord = {
  ...record,
  candidate: {
    ...(record.candidate as Candidate),
    attempts: [
      { id: '1f', host: 'a', pid: 1, phase: 'stopped' },
      { id: 'ready-3-2e', host: 'b', pid: 2, phase: 'start' },
    ],
  },
}
