import { describe, expect, test } from 'vitest'
import { HealthService } from '../../../../src/wire/generated/services.js'
import { AlarmType, HealthCheckRequest, ServingStatus } from '../../../../src/wire/index.js'
import { runningCalls } from '../../../support/hosts.js'
import { waitFor } from '../../../support/wait-for.js'
import { type ServedMember, serveMember } from '../member.js'

const whole = HealthCheckRequest.create()
const unknown = HealthCheckRequest.create({ service: 'etcdserverpb.KV' })

function loseLeader(member: ServedMember): void {
  member.store.raft = { ...member.store.raft, leaderId: 0n, state: 'follower' }
}

describe('Health.Check', () => {
  test('is SERVING while the member can serve', async () => {
    await using member = await serveMember()
    const check = async () => (await member.client.call(HealthService.check, whole)).status
    expect(await check()).toBe(ServingStatus.SERVING)
    loseLeader(member)
    expect(await check()).toBe(ServingStatus.NOT_SERVING)
    member.store.raft = { ...member.store.raft, leaderId: 12n, state: 'follower' }
    expect(await check()).toBe(ServingStatus.SERVING)
    member.store.raft = { ...member.store.raft, leaderId: 12n, state: 'unknown' }
    expect(await check()).toBe(ServingStatus.NOT_SERVING)
  })

  test('is SERVING during an alarm, as in etcd, because reads still work', async () => {
    await using member = await serveMember()
    const alarms = [{ memberId: 12n, alarm: AlarmType.NOSPACE }]
    member.store.storage = { ...member.store.storage, alarms }
    const { status } = await member.client.call(HealthService.check, whole)
    expect(status).toBe(ServingStatus.SERVING)
  })

  test('returns NotFound for an unknown service', async () => {
    await using member = await serveMember()
    expect(await member.client.unary(HealthService.check, unknown)).toEqual({
      failure: { code: 'NOT_FOUND', message: 'unknown service' },
    })
  })
})

describe('Health.Watch', () => {
  test('sends the current status and every change', async () => {
    await using member = await serveMember()
    const stream = member.client.open(HealthService.watch)
    stream.send(whole)
    stream.end()
    expect((await stream.at(0)).status).toBe(ServingStatus.SERVING)
    member.clock.advance(1000)
    await waitFor('it looks again', () => member.clock.timerCount === 1)
    loseLeader(member)
    member.clock.advance(1000)
    expect((await stream.at(1)).status).toBe(ServingStatus.NOT_SERVING)
  })

  test('reports an unknown service and stays open', async () => {
    await using member = await serveMember()
    const stream = member.client.open(HealthService.watch)
    stream.send(unknown)
    expect((await stream.at(0)).status).toBe(ServingStatus.SERVICE_UNKNOWN)
    expect(stream.ended).toBeUndefined()
  })

  test('clears its timer when canceled', async () => {
    await using member = await serveMember()
    const stream = member.client.open(HealthService.watch)
    stream.send(whole)
    await stream.at(0)
    await waitFor('it waits to look', () => member.clock.timerCount === 1)
    stream.cancel()
    await waitFor('no timer is left', () => member.clock.timerCount === 0)
    await waitFor('no call runs', () => runningCalls(member.host) === 0)
  })
})
