import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { SnapshotReceiver } from '../../../../src/consensus/driver/snapshots/snapshot-receiver.js'
import { encodeSnapshotStream } from '../../../../src/consensus/driver/snapshots/snapshot-store.js'

test('stored chunks are freed while the rest of a snapshot arrives', async () => {
  const configuration = { voters: [1n], votersOutgoing: [], learners: [], learnersNext: [] }
  const snapshot = { index: 9, term: 1, configuration }
  const sent: WeakRef<Buffer>[] = []
  let held = Number.NaN
  async function* send() {
    for await (const frame of encodeSnapshotStream(snapshot, Array(50).fill(Buffer.of(1)))) {
      sent.push(new WeakRef(frame))
      yield frame
    }
    // A WeakRef keeps its target until the end of the turn.
    await setImmediate()
    setFlagsFromString('--expose-gc')
    runInNewContext('gc')()
    held = sent.filter((frame) => frame.deref() !== undefined).length
    throw new Error('cut off')
  }
  const receiver = new SnapshotReceiver({
    raft: { validate: () => undefined, status: () => ({ term: 1, commit: 0 }) },
    clock: { nowMs: () => 0 },
    stateMachine: {
      async restore({ chunks }) {
        for await (const _ of chunks);
      },
    },
  })
  await expect(receiver.receive({ term: 1, snapshot }, send())).rejects.toThrow('cut off')
  expect(held).toBeLessThan(10)
})
