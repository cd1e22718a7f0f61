import { describe, expect, it } from 'vitest'
import { Progress } from '../../../src/consensus/raft/progress.js'

const limits = { maxAppendsInFlight: 10, maxBytesInFlight: 100 }

describe('Progress', () => {
  it('waits for a response to each probe, and replicates without waiting', () => {
    const progress = new Progress(5, limits)
    expect(progress.shouldSendAppend(9, 0)).toBe(true)
    progress.sent(10, 1, 0)
    expect(progress.shouldSendAppend(9, 0)).toBe(false)
    expect(progress.next).toBe(5)
    progress.accepted(9, 1)
    expect(progress).toMatchObject({ state: 'replicate', match: 9, next: 10 })
    expect(progress.shouldSendAppend(9, 0)).toBe(false)
    expect(progress.shouldSendAppend(10, 0)).toBe(true)
    progress.sent(11, 1, 0)
    expect(progress.shouldSendAppend(10, 0)).toBe(false)
    expect(progress.shouldSendAppend(11, 0)).toBe(true)
  })

  it('needs one append for a new commit index', () => {
    const progress = new Progress(5, limits)
    progress.accepted(9, 1)
    expect(progress.shouldSendAppend(9, 8)).toBe(true)
    progress.sent(10, 1, 8)
    expect(progress.shouldSendAppend(9, 8)).toBe(false)
  })

  it('backs up to the hint after a rejection, but not past `match`', () => {
    const progress = new Progress(9, limits)
    progress.rejected(8, 3, 1)
    expect(progress.next).toBe(4)
    progress.rejected(3, 3, 1)
    expect(progress.next).toBe(3)
    progress.accepted(2, 1)
    progress.sent(9, 1, 0)
    progress.rejected(8, 0, 1)
    expect(progress).toMatchObject({ state: 'probe', match: 2, next: 3 })
  })

  it('ignores late responses', () => {
    const progress = new Progress(9, limits)
    progress.rejected(5, 1, 1)
    expect(progress.next).toBe(9)
    progress.accepted(8, 1)
    progress.accepted(4, 1)
    expect(progress.match).toBe(8)
    progress.rejected(8, 1, 1)
    expect(progress).toMatchObject({ state: 'replicate', next: 9 })
  })

  it('resends an append after a heartbeat response unless the member is caught up', () => {
    const probing = new Progress(5, limits)
    probing.sent(10, 1, 0)
    probing.heartbeatAcknowledged(9)
    expect(probing.shouldSendAppend(9, 0)).toBe(true)

    const replicating = new Progress(5, limits)
    replicating.accepted(4, 1)
    replicating.sent(10, 1, 0)
    replicating.heartbeatAcknowledged(9)
    expect(replicating.shouldSendAppend(9, 0)).toBe(true)
    replicating.sent(10, 1, 0)
    replicating.accepted(9, 1)
    replicating.heartbeatAcknowledged(9)
    expect(replicating.shouldSendAppend(9, 0)).toBe(false)
  })

  it('probes at the first index when earlier entries are compacted, and needs a snapshot when that is rejected', () => {
    const progress = new Progress(9, limits)
    progress.sent(10, 1, 0)
    progress.rejected(8, 3, 1)
    progress.compacted(7)
    expect(progress).toMatchObject({ state: 'probe', next: 7 })
    progress.rejected(6, 3, 7)
    expect(progress).toMatchObject({ state: 'snapshot', needsSnapshot: true })
    expect(progress.shouldSendAppend(9, 9)).toBe(false)
  })

  it('resumes after a successful snapshot and retries after a failed one', () => {
    const progress = new Progress(9, limits)
    progress.rejected(8, 3, 7)
    progress.snapshotSent(8)
    progress.snapshotReported(true)
    expect(progress).toMatchObject({ state: 'probe', next: 9 })
    expect(progress.shouldSendAppend(9, 8)).toBe(false)
    progress.heartbeatAcknowledged(9)
    expect(progress.shouldSendAppend(9, 8)).toBe(true)

    progress.rejected(8, 3, 9)
    progress.snapshotSent(8)
    progress.snapshotReported(false)
    expect(progress).toMatchObject({ state: 'probe', next: 1 })
  })

  it('needs no snapshot when a response shows that the next entry is not compacted', () => {
    const progress = new Progress(20, limits)
    progress.rejected(19, 3, 7)
    progress.snapshotSent(15)
    progress.accepted(5, 7)
    expect(progress).toMatchObject({ state: 'snapshot', match: 5 })
    progress.accepted(6, 7)
    expect(progress).toMatchObject({ state: 'replicate', match: 6, next: 7 })
  })

  it('sends no entries while too many appends or bytes are in flight', () => {
    const progress = new Progress(1, { maxAppendsInFlight: 2, maxBytesInFlight: 10 })
    progress.accepted(0, 1)
    progress.sent(2, 1, 0)
    expect(progress.shouldSendAppend(9, 0)).toBe(true)
    progress.sent(3, 1, 0)
    expect(progress.shouldSendAppend(9, 5)).toBe(false)
    progress.accepted(1, 1)
    expect(progress.shouldSendAppend(9, 0)).toBe(true)
    progress.sent(4, 9, 0)
    progress.accepted(2, 1)
    expect(progress.inflights).toMatchObject({ count: 1, isFull: false })
    progress.sent(5, 1, 0)
    expect(progress.inflights.isFull).toBe(true)
    progress.accepted(4, 1)
    progress.sent(6, 10, 0)
    expect(progress.inflights).toMatchObject({ count: 1, isFull: true })
  })

  it('sends an empty append after a heartbeat when the in-flight limit is reached', () => {
    const progress = new Progress(1, { maxAppendsInFlight: 1, maxBytesInFlight: 10 })
    progress.accepted(0, 1)
    progress.sent(2, 1, 0)
    progress.heartbeatAcknowledged(9)
    expect(progress).toMatchObject({ mustSendAppend: true, maySendEntries: false })
    expect(progress.shouldSendAppend(9, 0)).toBe(true)
    progress.sent(2, 0, 0)
    expect(progress.inflights.count).toBe(1)
    expect(progress.shouldSendAppend(9, 0)).toBe(false)
  })
})
