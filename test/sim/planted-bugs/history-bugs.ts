import { PeerRequests } from '../../../src/member/peers/peer-requests.js'
import { InfoTable } from '../../../src/store/mvcc/revision-info/info-table.js'
import { ProcessRequest, WallClockResponse } from '../../../src/wire/index.js'
import { patch } from '../check/patch.js'
import type { PlantedBug } from './planted-bug.js'

/** Makes a member read its own clock whenever it asks for a peer's. */
function trustOwnClock(): () => void {
  const request = ProcessRequest.encode(ProcessRequest.create({ wallClock: {} }))
  return patch<PeerRequests['dateOf']>(PeerRequests.prototype, 'dateOf', () => {
    return async function (this: PeerRequests, id, signal) {
      return WallClockResponse.decode(await this.handleRequest(id, request, signal)).timeMs
    }
  })
}

/** Gives each table a slightly different time, as reading the clock on apply would. */
function useLocalTime(): () => void {
  const delays = new Map<InfoTable, number>()
  return patch<InfoTable['add']>(InfoTable.prototype, 'add', (add) => {
    return function (this: InfoTable, revision, changes, kind, stamp) {
      const delayMs = delays.get(this) ?? delays.size
      delays.set(this, delayMs)
      add.call(this, revision, changes, kind, stamp && { ...stamp, timeMs: stamp.timeMs + delayMs })
    }
  })
}

export const historyBugs: readonly PlantedBug[] = [
  {
    name: 'time taken on apply',
    effect: 'members disagree on the time of a revision',
    members: 3,
    inject: useLocalTime,
  },
  {
    name: 'wrong clock trusted',
    effect: 'one member pushes the time of all later revisions into the future',
    members: 3,
    scenario: { wrongClock: { member: 'm1', fromMs: 0, offsetMs: 3_600_000 } },
    inject: trustOwnClock,
  },
]
