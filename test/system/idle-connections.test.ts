import { Socket } from 'node:net'
import { expect, test } from 'vitest'
import { reportIdle } from '../../src/base/network/idle-sockets.js'
import { nextTurn } from '../../src/base/time/timers.js'
import { ConnectionLimit } from '../../src/net/rpc/connection-limit.js'
import { IdleConnections } from '../../src/system/idle-connections.js'

function twoMembers(poolMax: number) {
  const pool = { max: poolMax, open: 0 }
  const idle = new IdleConnections(pool)
  const member = () => {
    const limit = new ConnectionLimit({ max: 2, pool, closes: 'newest', onRejected() {} })
    return () => {
      const socket = new Socket()
      return idle.admit(socket, limit) ? socket : socket.destroy()
    }
  }
  return { pool, connect: member(), connectToOther: member() }
}

test('a burst replaces one idle connection each, longest idle first', async () => {
  const { pool, connect } = twoMembers(9)
  const [first, second] = [connect(), connect()]
  reportIdle(second, true)
  reportIdle(first, true)
  const burst = [connect()]
  expect([first.destroyed, second.destroyed]).toEqual([false, true])
  burst.push(connect(), connect())
  await nextTurn()
  expect(burst.map(({ destroyed }) => destroyed)).toEqual([false, false, true])
  expect(pool.open).toBe(2)
})

test.each([
  [2, true],
  [3, false],
])(
  "another member's connection is closed only if that makes room (pool of %d)",
  async (max, isClosed) => {
    const { pool, connect, connectToOther } = twoMembers(max)
    const other = connectToOther()
    reportIdle(other, true)
    const sockets = [connect(), connect(), connect()]
    await nextTurn()
    expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, false, true])
    expect([other.destroyed, pool.open]).toEqual([isClosed, max])
  },
)

test('a connection that is in use again keeps its place', () => {
  const { connect } = twoMembers(1)
  const socket = connect()
  reportIdle(socket, true)
  reportIdle(socket, false)
  expect([connect().destroyed, socket.destroyed]).toEqual([true, false])
})
