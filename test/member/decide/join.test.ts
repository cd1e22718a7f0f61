import { expect, test } from 'vitest'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { Member } from '../../../src/member/member.js'
import { system } from '../../../src/system/index.js'
import { configurationOf } from '../../sim/world/machine.js'
import { FakeClock } from '../../support/fake-clock.js'
import { recordingLogger } from '../../support/recording-logger.js'
import { serveMember } from '../../support/served-member.js'

test('a member can spell its URL differently from the operator who added it', async () => {
  const [firstUrl, ownUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  const at = (name: string, url: string) => [
    `--name=${name}`,
    '--listen-client-urls=http://127.0.0.1:0',
    `--listen-peer-urls=${url}`,
    `--initial-advertise-peer-urls=${url}`,
  ]
  await using first = await serveMember(...at('a', firstUrl))
  const peerUrls = [ownUrl.replace('127.0.0.1', 'localhost')]
  const added = await first.member.store.cluster.addMember({ peerUrls, isLearner: true })
  const list = `--initial-cluster=a=${firstUrl},b=${ownUrl}`
  await using second = await serveMember(...at('b', ownUrl), list)
  expect(second.member.store.getRaftStatus().nodeId).toBe(added.member.id)
})

test('a join outlasts its deadline while the timeout is still backing off', async () => {
  const configuration = configurationOf([
    '--election-timeout=2000',
    '--initial-cluster=default=http://localhost:2380,far=http://far.test:2380',
    '--initial-cluster-state=existing',
  ])
  const clock = new FakeClock()
  const timeouts = []
  const describe = (_request, { timeoutMs }) =>
    new Promise((_resolve, reject) => {
      timeouts.push(timeoutMs)
      clock.schedule(timeoutMs, () => reject(new Error('request timed out')))
    })
  let open = 0
  const openDescriber = () => {
    open++
    const close = () => open--
    return { describe, close, [Symbol.dispose]: close }
  }
  const network = { checkAddresses: async () => {}, openDescriber }
  const environment = { ...system, clock, network, logger: recordingLogger([]) }
  const starting = Member.start({ ...configuration, dataDirectory: undefined }, environment)
  const failed = expect(starting).rejects.toThrow('timed out')
  await new Promise(setImmediate)
  await clock.advance(100_000)
  await failed
  expect(timeouts).toEqual([7000, 14_000, 28_000])
  expect(open).toBe(0)
})
