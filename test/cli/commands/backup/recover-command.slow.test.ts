import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freePort } from '../../../../src/embed/testing/free-ports.js'
import { startMember } from '../../../support/member-process.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

test('recover shows its findings, and acts only on a stopped member after a yes', async () => {
  await using folder = await temporaryFolder('recover')
  const [dataDirectory, file] = [join(folder.path, 'data'), join(folder.path, 'saved.db')]
  const peerFlags = ['--initial-advertise-peer-urls', `http://127.0.0.1:${await freePort()}`]
  const line = `recover --data-dir ${dataDirectory} ${peerFlags.join(' ')}`
  {
    await using member = await startMember({ engine: 'level', dataDirectory, flags: peerFlags })
    const env = { ETCDCTL_ENDPOINTS: member.endpoint }
    for (const each of ['put key old', `snapshot save ${file}`, 'put key new'])
      await runLine(each, env)
    expect(await runLine(`${line} --yes`, {})).toMatchObject({
      code: 1,
      out: expect.stringContaining('Cannot recover: member default is running.'),
    })
  }
  const restore = `${line} --from ${file}`
  expect(await runLine(restore, {})).toMatchObject({
    code: 2,
    err: expect.stringContaining('add --yes'),
  })
  expect(await runLine(restore, {}, 'n\n', true)).toMatchObject({
    code: 1,
    out: expect.stringContaining(
      'Gives up:\n  every write after revision 2\nAs with any restore:\n',
    ),
  })
  expect(JSON.parse((await runLine(`${restore} --dry-run --json`, {})).out)).toMatchObject({
    action: 'seed',
    source: 'snapshot',
    done: false,
    sources: [
      { kind: 'local', revision: 3 },
      { kind: 'snapshot', revision: 2 },
    ],
    losses: {
      revisions: [{ copies: ['the local data'], count: 1, after: 2, last: 3 }],
      records: [],
      unknown: { revisions: false, records: false },
    },
    warnings: [expect.stringContaining('restart their clients')],
  })
  expect(await runLine(line, {})).toMatchObject({
    code: 0,
    out: expect.stringContaining('Nothing to recover'),
  })
  const { code, out } = await runLine(restore, {}, 'y\n', true)
  expect(code).toBe(0)
  expect(out).toContain(`Its old data is in ${dataDirectory}`)
  expect(out).toContain('will serve as the only member')
  expect(out).not.toContain('other machine')
})

test('status --check fails after a recovery, until the operator removes the missing member', async () => {
  await using folder = await temporaryFolder('recover')
  const [dataDirectory, file] = [join(folder.path, 'data'), join(folder.path, 'saved.db')]
  {
    await using member = await startMember({
      engine: 'memory',
      dataDirectory: join(folder.path, 'old'),
    })
    await runLine(`snapshot save ${file}`, { ETCDCTL_ENDPOINTS: member.endpoint })
  }
  const [own, other] = [await freePort(), await freePort()].map(
    (port) => `http://127.0.0.1:${port}`,
  )
  const flags = [
    `--listen-peer-urls=${own}`,
    `--initial-advertise-peer-urls=${own}`,
    `--initial-cluster=default=${own},b=${other}`,
  ]
  await runLine(`recover --data-dir ${dataDirectory} ${flags.join(' ')} --from ${file} --yes`, {})
  await using member = await startMember({ engine: 'level', dataDirectory, flags })
  const run = (line: string) => runLine(line, { ETCDCTL_ENDPOINTS: member.endpoint })
  expect(await run('member remove b --dry-run')).toMatchObject({ code: 0 })
  expect(await run('member remove c')).toMatchObject({ code: 1 })
  expect(await run('status')).toMatchObject({ code: 0 })
  expect(await run('status --check')).toMatchObject({
    code: 1,
    out: expect.stringContaining('still missing: b'),
  })
  expect((await run('member remove b')).out).toContain('Removed member "b"')
  expect(await run('status --check')).toMatchObject({ code: 0 })
})

test.each([
  ['--json', 'requires --yes or --dry-run'],
  ['--from locl', 'is not local, backup, cluster'],
  ['--from local --to 5m', 'need a continuous backup'],
  ['--to soon', '--to'],
])('recover %s is a usage error', async (flags, text) => {
  expect(await runLine(`recover ${flags}`, {})).toMatchObject({
    code: 2,
    err: expect.stringContaining(text),
  })
})
