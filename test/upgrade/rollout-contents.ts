// What the fixture `rollout` holds.
import type { RolloutRecord } from '../../src/client/rollout/state/rollout-record.js'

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
