// A simulated cluster passes through these states too quickly for a check to see them.

import { expect, test, vi } from 'vitest'
import {
  encodeAncestry,
  recoveredKey,
  writeAncestry,
} from '../../../../src/archive/format/index.js'
import { silentLogger } from '../../../../src/base/logging/logger.js'
import { extentAt } from '../../../../src/extras/recovery/ancestry/infer.js'
import { originOf } from '../../../../src/extras/recovery/ancestry/peer-history.js'
import { Fence } from '../../../../src/extras/recovery/fence/fence.js'
import { FatalErrorReporter } from '../../../../src/member/startup.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'
import { bucketUrl, readerOf } from '../../../sim/world/bucket.js'
import { clusterFlags, configurationOf } from '../../../sim/world/machine.js'

const identity = { clusterId: 7n, memberId: 1n }
const bootstrap = { memberId: 1n, directoryId: 2n }
const parent = extentAt(identity.clusterId, { index: 5, term: 1, revision: 2, timeMs: 0 })
const replaces = [originOf(identity.clusterId, bootstrap)]
const forks = [{ id: 'f', dateMs: 1, revision: 9, parent, givenUp: [], replaces }]
const ancestry = encodeAncestry(forks)
const objects = new Map()
const bucket = { put: async (key, bytes) => objects.set(key, bytes) }
await writeAncestry(bucket, recoveredKey(identity.clusterId), forks)
const caughtUp = { applied: 10, commit: 10, version: '0.9.0', ids: [1n, 2n], leaderId: 1n }

/** Guards a store in the old history, whose backup has the recovery. */
function guard(state) {
  const clock = new SimulatedClock()
  const backupFlags = [`--backup-directory=${bucketUrl}`, '--backup-continuous']
  const startup = {
    identity,
    configuration: configurationOf([...clusterFlags('a', ['a', 'b']), ...backupFlags]),
    backupTarget: readerOf(objects),
    environment: { clock, logger: silentLogger },
    start: { kind: 'restart' },
    cleanup: new AsyncDisposableStack(),
    fatalErrors: new FatalErrorReporter(() => {}),
  }
  const peers = {
    recordedMembers: state.ids.map((id) => ({ id, peerUrls: [] })),
    isConnected: () => true,
    requests: { statusOf: async () => ({}) },
  }
  const store = {
    status: {
      recorded: { bootstrap, ancestry: '', logEnd: { index: 10 } },
      versionOf: () => state.version,
    },
    getRaftStatus: () => state,
    halt: vi.fn(),
  }
  void new Fence(startup, peers, { onSuperseded: () => {} }, { checkedMs: 0 }).guard(store)
  return { clock, store }
}

test.each([
  ['replays its log', { applied: 5 }],
  ['is alone, and has lost its commit index', { applied: 5, commit: 5, ids: [1n] }],
  ['is new, and receives the log', { version: undefined }],
])('a member that %s stops only if it ends up without the fork', async (_, behind) => {
  for (const found of [ancestry, '']) {
    const state = { ...caughtUp, ...behind }
    const { clock, store } = guard(state)
    await clock.advance(3000)
    expect(store.halt).not.toHaveBeenCalled()
    Object.assign(state, caughtUp)
    store.status.recorded.ancestry = found
    await clock.advance(1000)
    expect(store.halt.mock.calls.length > 0).toBe(found === '')
  }
})
