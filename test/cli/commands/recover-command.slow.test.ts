import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { startMember } from '../../support/member-process.js'
import { runLine } from '../../support/run-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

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
  })
  expect(await runLine(line, {})).toMatchObject({
    code: 0,
    out: expect.stringContaining('Nothing to recover'),
  })
  expect(await runLine(restore, {}, 'y\n', true)).toMatchObject({
    code: 0,
    out: expect.stringContaining(`Its old data is in ${dataDirectory}`),
  })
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
