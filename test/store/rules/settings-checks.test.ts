import { expect, test } from 'vitest'
import { SettingsChecks } from '../../../src/store/rules/settings-checks.js'
import { checkOf } from '../../schema/checks.js'
import { settled } from '../../support/fake-clock.js'
import { rejection } from '../../support/requests.js'
import { put, setSchema, startWithRules } from './rules-cluster.js'

test('large settings wait for room and are read again, but small ones never wait', async () => {
  const checks = new SettingsChecks(150_000)
  let reads = 0
  const hold = (bytes: number) =>
    checks.hold(
      () => ({ read: ++reads, checks: [{ request: checkOf({}, { a: 'x'.repeat(bytes) }) }] }),
      {},
    )
  const first = await hold(145_000)
  const second = hold(100_000)
  await settled()
  expect(await hold(10_000)).toMatchObject({ read: 3 })
  first[Symbol.dispose]()
  expect(await second).toMatchObject({ read: 4 })
})

/** Pauses the next check of the member. */
async function startNested() {
  const started = await startWithRules(2)
  const { leader, wait, checkerOf } = started
  await wait(setSchema(leader, 'teams/', { maxProperties: 1 }))
  await wait(setSchema(leader, 'teams/a/', { maxProperties: 1 }))
  const checker = checkerOf(leader)
  const [entered, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  checker.checks = 0
  checker.before = () => {
    checker.before = undefined
    entered.resolve()
    return resumed.promise
  }
  const outcome = rejection(put(leader, 'teams/a/x', '1'))
  await wait(entered.promise)
  return { ...started, checker, outcome, resume: resumed.resolve }
}

test('a slow inner check holds up no other write under the outer schema', async () => {
  await using started = await startNested()
  const { leader, wait, checker, outcome, resume } = started
  await wait(put(leader, 'teams/b/x', '1'))
  resume()
  // The outer schema sees the write that came between, and the inner one is not checked again.
  expect(await wait(outcome)).toBe('schema-violation')
  expect(checker.checks).toBe(3)
})

test('an inner check is repeated if its settings have changed meanwhile', async () => {
  await using started = await startNested()
  const { cluster, wait, outcome, resume } = started
  await wait(put(await cluster.follower(), 'teams/a/y', '1'))
  await cluster.settled()
  resume()
  expect(await wait(outcome)).toBe('schema-violation')
})
