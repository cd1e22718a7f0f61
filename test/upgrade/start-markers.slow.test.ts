import { expect, test } from 'vitest'
import { runCommand } from '../../src/cli/command.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { Metastore } from '../../src/index.js'
import { startMember } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'

test('the recorded `forced-ID` and `overruled-ID` still apply', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('start-markers', 'level', folder.path)
  // A forced start would clear `overruled-ID`, unless `forced-ID` marks the flag as a leftover.
  const flags = ['--force-new-cluster']
  await using member = await startMember({ engine: 'level', dataDirectory: folder.path, flags })
  const run = async (...words: string[]) => {
    let printed = ''
    const stdout = { write: (text: string) => (printed += text) }
    const env = { ETCDCTL_ENDPOINTS: member.endpoint }
    await runCommand({ argv: ['node', 'metastore', ...words], env, stdout, stderr: stdout })
    return printed
  }
  expect(await run('status')).toContain('has writes that the leader lacks')
  expect(await run('get', 'key')).toContain('value')
})

test.each([
  ['removed-ID', 'start-markers-2', 'was removed'],
  ['superseded-ID', 'start-markers-superseded', 'a recovery has replaced'],
])('the recorded `%s` still applies', async (_, fixture, reason) => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture(fixture, 'level', folder.path)
  const started = Metastore.create({ dataDirectory: folder.path, engine: 'level' })
  await expect(started).rejects.toMatchObject({ code: 'member-removed' })
  await expect(started).rejects.toThrow(reason)
})

test('the recorded `added-later-ID` still applies', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('start-markers-3', 'level', folder.path)
  const [a, b] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  const options = { name: 'a', initialCluster: { a, b }, dataDirectory: folder.path }
  await using server = await Metastore.create(options)
  await server.client.put('key', 'value')
  expect(await server.client.get('key')).toBe('value')
})
