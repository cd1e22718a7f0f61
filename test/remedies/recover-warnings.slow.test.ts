// The warnings of `recover` about an operator's likely mistake.

import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { startMember } from '../support/member-process.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { remedyIn } from './printed.js'

const peerUrl = async () => `http://127.0.0.1:${await freePort()}`
const peerFlags = (url) => [`--listen-peer-urls=${url}`, `--initial-advertise-peer-urls=${url}`]

test('a restore is kept although the old cluster has started first', async () => {
  await using folder = await temporaryFolder('recover')
  const [dataDirectory, file] = [join(folder.path, 'a'), join(folder.path, 'saved.db')]
  const [own, other] = [await peerUrl(), await peerUrl()]
  const flags = [...peerFlags(own), `--initial-cluster=default=${own},b=${other}`]
  const recover = (more) =>
    runLine(`recover --data-dir ${dataDirectory} ${flags.join(' ')} ${more}`, {})
  const startOther = () =>
    startMember({
      engine: 'level',
      dataDirectory: join(folder.path, 'b'),
      flags: ['--name=b', ...peerFlags(other)],
    })
  {
    await using member = await startOther()
    const add = `member add default --peer-urls=${own}`
    for (const line of ['put key wanted', `snapshot save ${file}`, 'del key', add])
      await runLine(line, { ETCDCTL_ENDPOINTS: member.endpoint })
    expect(await recover('--dry-run')).toMatchObject({
      out: expect.stringContaining('Plan: join'),
      err: '',
    })
  }
  expect(await recover(`--from ${file} --yes`)).toMatchObject({ code: 0 })
  {
    await using _member = await startOther()
    remedyIn((await recover('--dry-run')).err, 'keep-unused-restore')
    // Without a terminal, the run stops at its question.
    const { code, err } = await recover('--from cluster')
    expect(code).toBe(2)
    remedyIn(err, 'keep-unused-restore')
  }
  expect(await recover(`--from ${file} --yes`)).toMatchObject({ code: 0 })
  await using member = await startMember({ engine: 'level', dataDirectory, flags })
  const { out } = await runLine('get key', { ETCDCTL_ENDPOINTS: member.endpoint })
  expect(out).toContain('wanted')
})

test("a run without the member's data directory asks for it", async () => {
  await using folder = await temporaryFolder('recover')
  const dataDirectory = join(folder.path, 'data')
  const flags = ['--name=forgotten', ...peerFlags(await peerUrl())]
  const recover = (...more) => runLine(['recover', '--dry-run', ...flags, ...more], {})
  expect(await recover('--data-dir', dataDirectory)).toMatchObject({ code: 1, err: '' })
  {
    await using _member = await startMember({ engine: 'level', dataDirectory, flags })
  }
  remedyIn((await recover()).err, 'name-member-settings')
  expect(await recover('--data-dir', dataDirectory)).toMatchObject({ code: 0, err: '' })
})
