import { cpSync, existsSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { createCluster } from '../support/init-cluster.js'
import { runLine } from '../support/run-command.js'
import { connectTls } from '../support/tls-client.js'
import { remedyIn } from './printed.js'

async function setUp(...names: string[]) {
  const cluster = await createCluster(names)
  const stderrOf = async (line: string) =>
    (await runLine(`${line} --dir ${cluster.path('.')}`, {})).err
  const moveAway = (name: string) => renameSync(cluster.path(name), cluster.path(`.${name}`))
  return { cluster, stderrOf, moveAway }
}

test('a rotation goes ahead once a removed member is forgotten', async () => {
  const { cluster, stderrOf, moveAway } = await setUp('a', 'b')
  moveAway('b')
  const remedy = remedyIn(await stderrOf('cert rotate start'), 'forget-removed-member')
  await cluster.setUp(remedy.command('cert forget'))
  expect(readFileSync(cluster.path('admin/env'), 'utf8')).not.toContain(`//${cluster.host('b')}:`)
  expect(await stderrOf('cert forget b')).toContain('has no member "b"; it has a')
  expect(await stderrOf('cert forget a')).toContain('is the only member')
  expect(await cluster.setUp('cert rotate start')).toContain('Step 1 of 3')
})

test('a forgotten member gets no new certificates', async () => {
  const { cluster, stderrOf } = await setUp('a', 'b')
  const filesOf = (name: string) =>
    ['peer', 'server', 'peer-ca'].map((each) =>
      readFileSync(cluster.path(`${name}/${each}.crt`), 'utf8'),
    )
  const [a, b] = ['a', 'b'].map(filesOf)
  await cluster.setUp('cert forget b')
  for (const line of ['cert renew', 'cert rotate start', 'cert rotate keys']) {
    expect(await stderrOf(line)).toContain('because admin/ has no member b')
    expect(filesOf('a')).not.toEqual(a)
    expect(filesOf('b')).toEqual(b)
  }
})

test('admin is rebuilt once a second copy of a member is moved away', async () => {
  const { cluster, stderrOf, moveAway } = await setUp('a')
  cpSync(cluster.path('a'), cluster.path('copy'), { recursive: true })
  rmSync(cluster.path('admin'), { recursive: true })
  remedyIn(await stderrOf('cert rotate start'), 'move-rival-folder')
  moveAway('copy')
  await cluster.setUp('cert rotate start')
  expect(existsSync(cluster.path('admin/root.crt'))).toBe(true)
})

test('a browser certificate is replaced after a rotation, and in place of a renewal', async () => {
  const { cluster, stderrOf, moveAway } = await setUp('a')
  await cluster.start('a')
  const expectServed = async (line: string) => {
    const { path, password } = JSON.parse(await cluster.setUp(`${line} --json`))
    const tls = {
      ca: readFileSync(cluster.path('a/ca.crt')),
      pfx: readFileSync(path),
      passphrase: password,
    }
    expect(await connectTls(cluster.port, { host: cluster.host('a'), ...tls })).toBe('served')
  }
  await expectServed('cert browser root')
  const replacement = remedyIn(
    await stderrOf('cert rotate start'),
    'reissue-browser-certificate',
  ).command('cert browser', { USER: 'root' })
  for (const step of ['keys', 'finish']) await cluster.setUp(`cert rotate ${step}`)
  remedyIn(await stderrOf(replacement), 'move-existing-file')
  moveAway('root.p12')
  await expectServed(replacement)

  const renewal = remedyIn(
    await stderrOf(`cert renew ${cluster.path('root.p12')}`),
    'replace-browser-certificate',
  )
  moveAway('root.p12')
  await expectServed(renewal.command('cert browser', { USER: 'root' }))
}, 60_000)

test('a member is replaced from its new folder', async () => {
  const { cluster, moveAway } = await setUp('a', 'b', 'c')
  await Promise.all(['a', 'b', 'c'].map((name) => cluster.start(name)))
  expect(await cluster.as('admin', 'put k 1')).toBe('OK\n')
  await cluster.stop('c')
  moveAway('c')
  const printed = await cluster.setUp(`cert member c=${cluster.host('c')}:${cluster.port}`)
  await cluster.start('c', ...remedyIn(printed, 'start-replacement').flag('--replace'))
  await expect
    .poll(() => cluster.as('admin', 'status --check'), { timeout: 60_000, interval: 250 })
    .toContain('no problems')
  expect(
    await cluster.as('admin', `get k --endpoints https://${cluster.host('c')}:${cluster.port}`),
  ).toBe('1')
}, 120_000)
