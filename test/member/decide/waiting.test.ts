import { expect, test } from 'vitest'
import { resolveConfiguration } from '../../../src/member/configuration/index.js'
import { waitProblem } from '../../../src/member/decide/waiting.js'
import { recoverCommand } from '../../../src/member/recover-command.js'

const settings = {
  name: 'a',
  'data-dir': '/private/data',
  'wal-dir': '/private/wal',
  'backup-directory': 's3://private/prod',
}
const flags = resolveConfiguration(
  new Map(Object.entries(settings).map(([name, text]) => [name, { origin: name, text }])),
)
const wait = { kind: 'wait', reason: 'cannot join a cluster', missing: ['b: is down'] } as const

test('has the reason, what is missing and the hint', () => {
  const hint = 'run: metastore member add a --peer-urls=http://a:2380'
  expect(waitProblem({ ...wait, hint }, { flags })).toMatchObject({
    id: 'member-waiting',
    detail: 'member a is starting: cannot join a cluster (b: is down)',
    remedy: 'Run: metastore member add a --peer-urls=http://a:2380',
  })
})

test("leaves paths, the backup's errors and the recover command to the log", () => {
  const error = new Error('access key PRIVATE is invalid')
  const archive = { kind: 'unreachable', error, members: [] }
  const missing = [error.message, ...Object.values(settings)]
  const hint = `run: ${recoverCommand(flags)}`
  const found = waitProblem({ ...wait, missing, hint }, { flags, archive })
  expect(JSON.stringify(found)).not.toMatch(/private/i)
  expect(found.remedy).toBe(
    "Run: metastore recover --config-file FILE (the exact command is in the member's log)",
  )
})

test('leaves the topics that joining would cost to the log', () => {
  const lacks = 'this member may have topic records that the cluster of member b lacks'
  const missing = [`${lacks}; joining gives up any records in orders/0-2`, 'c: is down']
  expect(waitProblem({ ...wait, missing }, { flags }).detail).toBe(
    `member a is starting: cannot join a cluster (${lacks}; c: is down)`,
  )
})
