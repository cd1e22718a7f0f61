import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { CancelSource } from '../../src/base/async/cancel-signal.js'
import { connectStore } from '../../src/client/index.js'
import { pastOf } from '../../src/settings/deploy/find-undo.js'
import { readChanges } from '../../src/settings/fleet/settings-changes.js'
import { CallError } from '../../src/ui/base/server.js'
import { pastOf as pastInUi } from '../../src/ui/folder/live-survey.js'
import { type HttpMember, serveHttp } from '../api/http/http-member.js'
import { runLine } from '../support/run-command.js'

const [first, second] = [1e9 + 5, 2e9 + 6]
let served: HttpMember
const run = (line) => runLine(line, { ETCDCTL_ENDPOINTS: served.url })
const raise = (revision) =>
  served.member.store.cluster.raiseRevision({ revision, committed: 0 }, new CancelSource())

// Writes revisions 2 to 5, and one after each of two recoveries.
beforeEach(async () => {
  served = await serveHttp()
  for (const line of ['put app/a 1', 'put app/b 1', 'del app/a', 'put k old']) await run(line)
  await raise(first)
  await run('del app/b')
  await raise(second)
  await run('put k new')
})

afterEach(() => served[Symbol.asyncDispose]())

test.each([6, first - 1])(
  'compact at skipped revision %i deletes the earlier history',
  async (at) => {
    expect((await run(`compact ${at} --dry-run`)).out).toContain(`before revision ${first},`)
    expect((await run('get k --rev 5')).out).toBe('old')
    const { out } = await run(`compact ${at} --yes --json`)
    expect(JSON.parse(out)).toMatchObject({ changed: true, revision: first })
    expect((await run('get k --rev 5')).err).toContain('compacted')
    expect((await run(`get app/b --rev ${first}`)).out).toBe('1')
    for (const gone of [3, at]) {
      expect((await run(`compact ${gone} --yes`)).out).toContain('no earlier history is left')
    }
  },
)

test.each(['undo 7', 'rollback k --to 7 --yes'])('%s does not point to a backup', async (line) => {
  const { err } = await run(line)
  expect(err).toContain('a recovery skipped revision 7')
  expect(err).not.toContain('export')
})

test('compact does not count skipped revisions as kept', async () => {
  expect((await run('compact 3 --dry-run')).out).toContain('keeping 6 later revisions')
  for (const revision of [4e9, 2e12]) await raise(revision)
  expect((await run('compact 3 --dry-run')).out).toContain('keeping 8 later revisions')
})

test.each([5, 100])('history --since %i warns only after a compaction', async (since) => {
  const history = () => run(`history k --since ${since}`)
  expect(await history()).toMatchObject({ out: expect.stringContaining('new'), err: '' })
  await run('compact now --yes')
  expect((await history()).err).toContain('has been compacted')
})

async function call(path, request) {
  const { status, text } = await served.post(`/v3/${path}`, request)
  const result = JSON.parse(text)
  if (status !== 200) throw new CallError(result.code, 'reworded', false, result)
  return result
}

test.each([
  ['instances', pastOf],
  ['the web UI', () => pastInUi({ call })],
])('%s finds the deletions before and between recoveries', async (_, past) => {
  const store = connectStore([served.url], {})
  onTestFinished(() => store.close())
  const changesSince = async (since, mark) =>
    (await readChanges(past(store), { prefix: 'app/' }, { since, until: second + 1, mark })).changes
  const between = { key: 'app/b', revision: first + 1 }
  expect(await changesSince(3)).toMatchObject([{ key: 'app/a', revision: 4 }, between])
  // A key that a lost revision created went missing in the recovery itself.
  const lost = await changesSince(6, { keys: 2, modRevision: 6 })
  expect(lost).toMatchObject([{ key: undefined, revision: first }, between])
})
