import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { CancelSource } from '../../src/base/async/cancel-signal.js'
import { workerChecker } from '../../src/schema/worker-checker.js'
import { FakeClock } from '../support/fake-clock.js'
import { checkOf } from './checks.js'

const slow = (prefix: string) =>
  checkOf({ additionalProperties: { pattern: '^(a+)+$' } }, { a: `${'a'.repeat(80)}!` }, prefix)
const quick = (prefix: string) => checkOf({ required: ['a'] }, {}, prefix)

function start({ mebibytes = 64, script = undefined as string | undefined } = {}) {
  const clock = new FakeClock()
  const checker = workerChecker(
    { totalBytes: mebibytes * 2 ** 20, maxHeapBytes: 2 ** 32 },
    clock,
    script,
  )
  onTestFinished(() => checker.close())
  /** Resolves with the number of violations, or the error. */
  const check = (...args: Parameters<typeof checker.check>) =>
    checker.check(...args).then(
      ({ count }) => count,
      (error) => error,
    )
  const untilTimers = (count: number) => expect.poll(() => clock.timerCount).toBe(count)
  return { clock, checker, check, untilTimers }
}

test('passes on verdicts and errors, and stops an idle thread after 60 s', async () => {
  const { clock, check } = start()
  expect(await check(quick('p/'))).toBe(1)
  expect(await check(checkOf('{'))).toMatchObject({ code: 'invalid-rule' })
  await clock.advance(59_999)
  expect(clock.timerCount).toBe(1)
  await clock.advance(1)
  expect(clock.timerCount).toBe(0)
  expect(await check(quick('p/'))).toBe(1)
})

test('a thread keeps the settings for a recheck until it stops', async () => {
  const { clock, checker } = start()
  const recheck = (baseId: number) =>
    checker.recheck({ ...quick('p/'), baseId, id: baseId + 1, edits: new Map([['p/a', '1']]) })
  expect(await checker.check({ ...quick('p/'), id: 1 })).toMatchObject({ count: 1 })
  expect(await recheck(1)).toMatchObject({ count: 0 })
  await clock.advance(60_000)
  expect(await recheck(2)).toBeUndefined()
})

test('busy prefixes keep their threads', async () => {
  const { checker } = start()
  const counts = ['a/', 'b/', 'c/'].map(async (prefix) => {
    const verdicts = [(await checker.check({ ...quick(prefix), id: 0 })).count]
    for (let id = 1; id < 20; id++) {
      const recheck = { ...quick(prefix), baseId: id - 1, id, edits: new Map() }
      verdicts.push((await checker.recheck(recheck))?.count)
    }
    return verdicts
  })
  expect((await Promise.all(counts)).flat()).toEqual(Array(60).fill(1))
})

test('a recheck leaves a thread that is busy for 100 ms', async () => {
  const { clock, checker, check } = start()
  await checker.check({ ...quick('p/'), id: 1 })
  const blocker = check(slow('slow/'))
  const recheck = checker.recheck({ ...quick('p/'), baseId: 1, id: 2, edits: new Map() })
  await clock.advance(99)
  // The spare thread would have run the recheck first.
  expect(await Promise.race([recheck, check(quick('other/'))])).toBe(1)
  await clock.advance(1)
  expect(await Promise.race([blocker, recheck])).toBeUndefined()
})

test('a slow pattern holds one thread even if its callers leave', async () => {
  const { check, untilTimers } = start()
  const [first, waiting] = [new CancelSource(), new CancelSource()]
  const abandoned = [check(slow('p/'), { signal: first }), check(slow('p/'), { signal: waiting })]
  await untilTimers(1)
  first.abort('left')
  waiting.abort('left')
  expect(await Promise.all(abandoned)).toEqual(['left', 'left'])
  const next = check(slow('p/'))
  expect(await check(quick('other/'))).toBe(1)
  expect(await Promise.race([next, 'waiting'])).toBe('waiting')
})

test('a slow pattern fails after 2 s of CPU time', async () => {
  const { clock, check } = start()
  const outcome = check(slow('p/'))
  await expect
    .poll(() => clock.advance(20).then(() => Promise.race([outcome, undefined])))
    .toMatchObject({
      code: 'schema-check-failed',
      message: `cannot check "p/" against its schema: the check took more than 2 s, including compiling the schema; split a large schema across smaller prefixes, or simplify slow patterns`,
    })
  expect(await check(quick('p/'))).toBe(1)
})

test('a thread that got little CPU time in a minute may continue', async () => {
  const { clock, check, untilTimers } = start()
  const outcome = check(slow('p/'))
  await untilTimers(1)
  await clock.advance(60_000)
  await untilTimers(1)
  expect(await Promise.race([outcome, 'running'])).toBe('running')
})

test('runs two checks at a time, and closing rejects all', async () => {
  const { clock, checker, check, untilTimers } = start()
  const checks = [check(slow('a/')), check(slow('b/')), check(quick('c/'))]
  await untilTimers(2)
  await checker.close()
  for (const each of [...checks, check(quick('d/'))]) {
    expect(await each).toMatchObject({ code: 'server-stopped' })
  }
  expect(clock.timerCount).toBe(0)
})

test('a quick check does not wait for slow ones under several prefixes', async () => {
  const { clock, check } = start()
  const slowOnes = ['a/', 'b/', 'c/', 'd/'].map((prefix) => check(slow(prefix), { client: 'ann' }))
  const outcome = check(quick('e/'), { client: 'bob' })
  await expect
    .poll(() => clock.advance(20).then(() => Promise.race([...slowOnes, outcome, undefined])))
    .toBe(1)
})

test('settings that need too much memory fail alone, and pass with more', async () => {
  const large = checkOf({}, { a: JSON.stringify(Array(300_000).fill({})) })
  const long = checkOf({ additionalProperties: { pattern: '^(a|b)*$' } }, { a: 'a'.repeat(1e6) })
  const { checker, check } = start()
  await checker.check({ ...quick('kept/'), id: 1 })
  for (const each of [large, long]) {
    expect(await check(each)).toMatchObject({
      code: 'schema-check-failed',
      message: expect.stringContaining('more than 26 MiB of memory; give the member more memory'),
    })
  }
  // They were rejected in time, so the thread lives on.
  const recheck = { ...quick('kept/'), baseId: 1, id: 2, edits: new Map() }
  expect(await checker.recheck(recheck)).toMatchObject({ count: 1 })
  await checker.freeMemory?.()
  expect(await checker.recheck({ ...recheck, baseId: 2, id: 3 })).toBeUndefined()

  // The second one is too large for the spare thread, and moves to the main one.
  const larger = start({ mebibytes: 128 })
  const both = [larger.check(long), larger.check({ ...large, prefix: 'p' })]
  expect(await Promise.all(both)).toEqual([0, 0])
})

test('one allocation far beyond the heap does not abort the process', async () => {
  const schema = { additionalProperties: { uniqueItems: true, items: { type: 'integer' } } }
  const a = JSON.stringify(Array.from({ length: 800_000 }, (_, index) => index * 101))
  // The clock stands still, so nothing polls the heap.
  expect(await start().check(checkOf(schema, { a }))).toBe(0)
})

test('the heap is limited under --max-old-space-size too', async () => {
  const script = join(import.meta.dirname, 'check-under-flag.ts')
  const options = ['--max-old-space-size=4096', '--import=tsx']
  const { stdout } = await promisify(execFile)(process.execPath, [...options, script])
  expect(stdout).toMatch(/^.*needs more than 26 MiB of memory.*\n0\n0\n$/)
})

test('a missing script fails the check', async () => {
  const { check } = start({ script: '/nonexistent/schema-worker.js' })
  expect((await check(quick('p/'))).message).toContain('MODULE_NOT_FOUND')
})
