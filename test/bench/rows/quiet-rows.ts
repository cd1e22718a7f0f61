import { setTimeout as pause } from 'node:timers/promises'
import { untilIdle } from '../cpu-time.js'
import { Delays, linksObstacle } from '../delays/delays.js'
import { type Group, type Setup, standalone } from '../group.js'
import { SingleRequests } from '../load/single-requests.js'
import { type Measurement, median, type RunTime, type Step } from '../measurement.js'
import { portOf, ThreeMembers } from './three-members.js'

type Clients = Readonly<Record<'leader' | 'follower', SingleRequests>>

interface Request {
  readonly name: string
  /** Returns the latency in ms. */
  send(clients: Clients): Promise<number>
}

interface QuietRow extends Request {
  readonly roundTripMs: number
  readonly pauseMs: number
}

const shortPauseMs = 5
/** Not a multiple of the heartbeat interval, so that puts meet heartbeats in every phase. */
const longPauseMs = 230
/** Prolongs the rows with long pauses, which would otherwise have too few samples. */
const minSamplesPerSecond = 10

const puts: readonly Request[] = [
  { name: 'put at the leader', send: ({ leader }) => leader.put() },
  { name: 'put at a follower', send: ({ follower }) => follower.put() },
]
const requests: readonly Request[] = [
  ...puts,
  { name: 'get at the leader', send: ({ leader }) => leader.get() },
  { name: 'get at a follower', send: ({ follower }) => follower.get() },
  {
    name: 'watch at a follower, put at the leader',
    send: ({ leader, follower }) => follower.watchDelay(leader),
  },
]
/** The watch request writes too. */
const writesPerPass = puts.length + 1

/** Single requests with pauses between them, from a client that is next to its member. */
export function quietGroups(agingWrites: number): readonly Group[] {
  const afterLongPause = puts.map(({ name, send }) => ({
    name: `${name} after a pause of ${longPauseMs} ms`,
    send,
    roundTripMs: 0,
    pauseMs: longPauseMs,
  }))
  return [
    standalone([quietStep([...rowsAt(0), ...afterLongPause], agingWrites)]),
    { ...standalone([quietStep([2, 40].flatMap(rowsAt), agingWrites)]), obstacle: linksObstacle },
  ]
}

/** The pause includes a round trip, so that the previous request's messages have arrived. */
function rowsAt(roundTripMs: number): QuietRow[] {
  return requests.map((each) => ({ ...each, roundTripMs, pauseMs: roundTripMs + shortPauseMs }))
}

function quietStep(rows: readonly QuietRow[], agingWrites: number): Step<Setup> {
  return {
    rows: rows.map((row) => ({ name: `${row.roundTripMs} ms apart, ${row.name}`, unit: 'ms' })),
    async measure(setup, time) {
      await using delays = rows.some((row) => row.roundTripMs > 0) ? new Delays() : undefined
      await using members = await ThreeMembers.start(setup, delays)
      const leaderSpec = await members.leader()
      using leader = await SingleRequests.open(portOf(leaderSpec))
      using follower = await SingleRequests.open(portOf(await members.follower()))
      const clients = { leader, follower }
      await follower.watch()
      // With the delay, aging would take minutes.
      await delays?.setRoundTrip(0)
      for (let writes = 0; writes < agingWrites; writes += writesPerPass) {
        for (const { send } of requests) await send(clients)
      }
      await untilIdle(members.pids)
      const results: Measurement[] = []
      for (const row of rows) {
        await delays?.setRoundTrip(row.roundTripMs)
        results.push(await medianLatency(row, clients, time))
      }
      if ((await members.leader()) !== leaderSpec) throw new Error('the leader changed')
      return results
    },
  }
}

async function medianLatency(row: QuietRow, clients: Clients, time: RunTime): Promise<Measurement> {
  const sample = async (seconds: number, minSamples: number) => {
    const untilMs = performance.now() + seconds * 1000
    const latenciesMs: number[] = []
    while (performance.now() < untilMs || latenciesMs.length < minSamples) {
      await pause(row.pauseMs)
      latenciesMs.push(await row.send(clients))
    }
    return latenciesMs
  }
  await sample(time.warmUpSeconds, 0)
  const minSamples = time.measureSeconds * minSamplesPerSecond
  return { figure: median(await sample(time.measureSeconds, minSamples)) }
}
