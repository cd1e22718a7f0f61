import { randomBytes } from 'node:crypto'
import { expect, test } from 'vitest'
import { smallDisk } from '../cluster/small-disk.js'
import { runLine } from '../support/run-command.js'
import { type ServedMember, serveMember } from '../support/served-member.js'
import { waitFor } from '../support/wait-for.js'
import { type Remedy, remedyIn } from './printed.js'

const anyPort = '--listen-client-urls=http://127.0.0.1:0'
const valueBytes = 256 * 1024

async function run({ url }: ServedMember, line: string, typed = '') {
  const { code, out, err } = await runLine(`${line} --endpoints ${url}`, {}, typed, typed !== '')
  return { code, printed: out + err }
}

/** Writes until the member rejects a put, and returns the status that reports `problem`. */
async function fill(served: ServedMember, problem: string): Promise<string> {
  const { store } = served.member
  await store.put({ key: Buffer.from('kept'), value: Buffer.from('safe') })
  let at = 0
  const putMany = async () => {
    // Random bytes, because LevelDB compresses.
    for (; at < 2000; at++) {
      await store.put({ key: Buffer.from(`junk/${at}`), value: randomBytes(valueBytes) })
    }
  }
  let status = ''
  // A burst can be rejected on an estimate that the next measurement corrects.
  await waitFor(problem, async () => {
    await expect(putMany()).rejects.toMatchObject({ code: 'no-space' })
    status = (await run(served, 'status')).printed
    return status.includes(problem)
  })
  return status
}

async function deleteAndCompact(served: ServedMember, remedy: Remedy) {
  expect(await run(served, 'del junk/ --prefix')).toMatchObject({ code: 0 })
  expect(await run(served, remedy.command('compact'), 'y\n')).toMatchObject({ code: 0 })
  await expect
    .poll(() => run(served, 'status --check'))
    .toEqual({ code: 0, printed: expect.stringContaining('no problems') })
  expect((await run(served, 'put new 1')).printed).toBe('OK\n')
  expect((await run(served, 'get kept')).printed).toBe('safe')
}

test('deleting and compacting ends quota-full', async () => {
  await using served = await serveMember(anyPort, '--quota-backend-bytes=4000000')
  const status = await fill(served, 'quota-full')
  const remedy = remedyIn(status, 'free-quota')
  expect((await run(served, remedy.command('top'))).printed).toContain('junk/')
  await deleteAndCompact(served, remedy)
})

test('deleting and compacting ends memory-full', async () => {
  await using served = await serveMember(anyPort, '--memory-limit-bytes=300000000')
  const status = await fill(served, 'memory-full')
  const logged = served.lines.map(({ message }) => message).join('\n')
  remedyIn(logged, 'reduce-memory-use')
  await deleteAndCompact(served, remedyIn(status, 'free-memory'))
})

test.each(['level', 'memory'])('deleting and compacting ends disk-full (%s)', async (engine) => {
  await using disk = await smallDisk(64)
  await using served = await serveMember(
    anyPort,
    '--data-dir',
    `${disk.path}/data`,
    `--engine=${engine}`,
  )
  const status = await fill(served, 'disk-full')
  await deleteAndCompact(served, remedyIn(status, 'free-disk'))
})

test('raising the quota, or deleting and compacting, ends prefix-quota', async () => {
  await using served = await serveMember(anyPort)
  await run(served, 'put kept safe')
  await run(served, `put junk/1 ${'x'.repeat(9000)}`)
  await run(served, 'quota set junk/ --bytes 10kB')
  const remedy = remedyIn((await run(served, 'status')).printed, 'free-prefix-quota')
  expect((await run(served, remedy.command('quota list'))).printed).toContain('92%')
  const setTo = (SIZE: string) =>
    run(served, remedy.command('quota set', { PREFIX: 'junk/', SIZE }))
  await setTo('20kB')
  expect(await run(served, 'status --check')).toMatchObject({ code: 0 })
  await setTo('10kB')
  expect(await run(served, 'status --check')).toMatchObject({ code: 1 })
  await run(served, 'del junk/ --prefix')
  expect(await run(served, remedy.command('compact'), 'y\n')).toMatchObject({ code: 0 })
  expect((await run(served, remedy.command('quota list'))).printed).toContain(' 0%')
  expect(await run(served, 'status --check')).toMatchObject({ code: 0 })
  expect((await run(served, 'get kept')).printed).toBe('safe')
})
