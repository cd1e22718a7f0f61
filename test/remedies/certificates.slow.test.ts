import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { expect, test, vi } from 'vitest'
import { platformFiles } from '../../src/base/disk/platform-files.js'
import { checkRotation } from '../../src/cli/commands/setup/rotation-check.js'
import { issueCertificate, renewCertificate } from '../../src/net/tls/certificates.js'
import { CertificateStatus, MemberStatus } from '../../src/wire/index.js'
import { Authority, daysFromNow } from '../support/certificates.js'
import { createCluster, sourced } from '../support/init-cluster.js'
import { runLine } from '../support/run-command.js'
import { connectTls } from '../support/tls-client.js'
import { remedyIn } from './printed.js'

type Cluster = Awaited<ReturnType<typeof createCluster>>

/** Runs the members from copies of their folders, as on other machines, and writes a key. */
async function deploy(cluster: Cluster, names: readonly string[]) {
  const read = (name: string) => readFileSync(cluster.path(name), 'utf8')
  const copyFolder = (name: string, to = `deployed/${name}`) =>
    cpSync(cluster.path(name), cluster.path(to), { recursive: true })
  const check = (user = 'admin') =>
    runLine('status --check', sourced('bash', cluster.path(`${user}/env`)))
  for (const name of names) copyFolder(name)
  await Promise.all(names.map((name) => cluster.start(`deployed/${name}`)))
  expect(await cluster.as('admin', 'put k 1')).toBe('OK\n')
  return {
    read,
    copyFolder,
    check,
    copy(members: readonly string[], extensions = ['.crt', '.key']) {
      for (const name of members) {
        for (const file of readdirSync(cluster.path(name)))
          if (extensions.some((each) => file.endsWith(each))) copyFolder(`${name}/${file}`)
      }
    },
    async expectClear(user = 'admin') {
      await expect
        .poll(() => check(user), { timeout: 20_000, interval: 250 })
        .toEqual({ code: 0, out: expect.stringContaining('no problems'), err: '' })
      expect(await cluster.as('admin', 'get k')).toBe('1')
    },
  }
}

test('the check fails after each rotation step until every member has its files', async () => {
  const cluster = await createCluster(['a', 'b', 'c'])
  await cluster.setUp('cert client shop')
  const { read, copy, copyFolder, check, expectClear } = await deploy(cluster, ['a', 'b', 'c'])
  const leaked = { cert: read('admin/root.crt'), key: read('admin/root.key') }
  const reception = (name: string) =>
    connectTls(cluster.port, { host: cluster.host(name), ca: read('a/ca.crt'), ...leaked })
  const symptoms = {
    start: 'does not trust CA',
    keys: 'still has a certificate',
    finish: 'trusts CA',
  }
  for (const [step, symptom] of Object.entries(symptoms)) {
    await cluster.setUp(`cert rotate ${step}`)
    copyFolder('shop', 'service/shop')
    copyFolder('admin', 'laptop/admin')
    for (const user of ['admin', 'shop', 'laptop/admin']) {
      const { code, out } = await check(user)
      expect(code).toBe(1)
      for (const side of ['clients', 'peers'])
        expect(out).toMatch(new RegExp(`member a ${symptom} .*for ${side}`))
    }
    await expectClear('service/shop')

    copy(['a'])
    const { out } = await check()
    expect(out).toContain(`member b ${symptom}`)
    expect(out).not.toContain(`member a ${symptom}`)
    expect((await check('service/shop')).out).toMatch(/different CAs for peers: .* on a; .* on b/)
    expect((await runLine('status', sourced('bash', cluster.path('admin/env')))).code).toBe(0)
    expect(await reception('b')).toBe('served')

    const remedy = remedyIn(out, 'copy-rotated-files')
    copy(['b', 'c'], [remedy.values.certificates, remedy.values.keys])
    await expectClear()
  }
  expect([await reception('a'), await reception('b')]).toEqual(['closed', 'closed'])
}, 120_000)

test('a client folder from any moment of a rotation works from then on', async () => {
  const cluster = await createCluster(['a'])
  const { read, copy, expectClear } = await deploy(cluster, ['a'])
  const oldCa = { cert: read('admin/ca.crt'), key: read('admin/ca.key') }
  const reception = (tls: object) => connectTls(cluster.port, { host: cluster.host('a'), ...tls })
  const filesOf = (user: string) => ({
    ca: read(`${user}/ca.crt`),
    cert: read(`${user}/client.crt`),
    key: read(`${user}/client.key`),
  })
  // The clients keep the files as they were issued.
  const clients = new Map<string, ReturnType<typeof filesOf>>()
  const issueAndConnect = async (user: string) => {
    await cluster.setUp(`cert client ${user}`)
    clients.set(user, filesOf(user))
    for (const [name, tls] of clients) {
      expect(await reception(tls), `${name} at ${user}`).toBe('served')
    }
  }
  const rotate = (step: string) => runLine(`cert rotate ${step} --dir ${cluster.path('.')}`, {})
  const interruptions = {
    start: ['a/peer-ca.crt'],
    keys: ['a/server.crt'],
    finish: ['admin/ca.crt', 'admin/ca.key', 'admin/peer-ca.key'],
  }
  const rename = platformFiles.rename.bind(platformFiles)
  for (const [step, paths] of Object.entries(interruptions)) {
    for (const [index, path] of paths.entries()) {
      using _ = vi.spyOn(platformFiles, 'rename').mockImplementation(async (from, to) => {
        if (to === cluster.path(path)) throw new Error('interrupted')
        await rename(from, to)
      })
      expect((await rotate(step)).err).toContain('interrupted')
      await issueAndConnect(`${step}-interrupted-${index}`)
    }
    expect(await rotate(step)).toMatchObject({ code: 0, err: '' })
    await issueAndConnect(`${step}-written`)
    copy(['a'])
    await expectClear()
    await issueAndConnect(`${step}-copied`)
    await expectClear()
  }

  const validity = { notBefore: daysFromNow(-1), notAfter: daysFromNow(1) }
  const forged = await issueCertificate({
    commonName: 'root',
    purpose: 'client',
    issuer: oldCa,
    ...validity,
  })
  const { ca, cert: chain } = filesOf('start-copied')
  expect(await reception({ ca, ...forged, cert: forged.cert + chain })).toBe('closed')
  for (const user of clients.keys()) expect(read(`${user}/ca.crt`)).toEqual(read('a/ca.crt'))
  await cluster.setUp('cert renew')
  expect(await reception(filesOf('start-copied'))).toBe('served')
  await cluster.as('admin', 'user add start-copied --cert-only --write app/')
  expect(await cluster.as('start-copied', 'put app/k 1')).toBe('OK\n')
}, 120_000)

test("without the old CA's key, a client folder works once the first step is copied", async () => {
  const cluster = await createCluster(['a'])
  const { copy, expectClear } = await deploy(cluster, ['a'])
  await cluster.as('admin', 'user add shop --cert-only --write shop/')
  rmSync(cluster.path('admin'), { recursive: true })
  await cluster.setUp('cert rotate start')
  remedyIn(await cluster.setUp('cert client shop'), 'await-first-rotation-step')
  copy(['a'])
  await expectClear()
  expect(await cluster.as('shop', 'put shop/k 1')).toBe('OK\n')
}, 60_000)

test('a rebuilt admin folder expects new keys only after that step, and an old copy is updated', async () => {
  const cluster = await createCluster(['a'])
  const { copy, copyFolder, check, expectClear } = await deploy(cluster, ['a'])
  rmSync(cluster.path('admin'), { recursive: true })
  for (const step of ['start', 'keys', 'finish']) {
    if (step === 'finish') copyFolder('admin', 'safe/admin')
    await cluster.setUp(`cert rotate ${step}`)
    expect((await check()).code).toBe(1)
    copy(['a'])
    await expectClear()
  }
  remedyIn((await check('safe/admin')).out, 'update-admin-folder')
  copyFolder('admin', 'safe/admin')
  await expectClear('safe/admin')

  writeFileSync(cluster.path('admin/peer-ca.crt'), '')
  expect((await check()).out).toMatch(/cannot compare the members .*peer-ca.crt is unusable/)
}, 60_000)

async function deployWithExpiringCas() {
  const cluster = await createCluster(['a'])
  for (const name of ['ca', 'peer-ca']) {
    const [cert, key] = ['crt', 'key'].map((each) =>
      readFileSync(cluster.path(`admin/${name}.${each}`), 'utf8'),
    )
    const validity = { notBefore: daysFromNow(-3600), notAfter: daysFromNow(50) }
    const expiring = await renewCertificate(cert, { cert, key }, validity)
    for (const folder of ['a', 'admin'])
      writeFileSync(cluster.path(`${folder}/${name}.crt`), expiring)
  }
  const deployed = await deploy(cluster, ['a'])
  return { cluster, ...deployed, printed: (await deployed.check()).out }
}

test('an expiring CA from init is extended, and then replaced', async () => {
  const { cluster, copy, expectClear, printed } = await deployWithExpiringCas()
  const renewal = remedyIn(printed, 'extend-cas')
  await cluster.setUp(renewal.command('cert renew'))
  copy(['a'], [renewal.values.extension])
  await expectClear()

  let next = remedyIn(printed, 'rotate-cas').command('cert rotate')
  for (let step = 0; step < 3; step++) {
    next = /&& metastore (cert rotate \w+)/.exec(await cluster.setUp(next))?.[1]
    copy(['a'])
    await expectClear()
  }
  expect(next).toBeUndefined()
}, 60_000)

test("an expiring CA is replaced with the operator's own", async () => {
  const { cluster, read, copy, expectClear, printed } = await deployWithExpiringCas()
  remedyIn(printed, 'replace-own-ca')
  const own = await Authority.create()
  const validity = { notBefore: daysFromNow(-1), notAfter: daysFromNow(365) }
  const cert = await renewCertificate(own.identity.cert, own.identity, validity)
  for (const file of ['a/ca.crt', 'a/peer-ca.crt', 'admin/ca.crt'])
    writeFileSync(cluster.path(file), read(file) + cert)
  copy(['a'])
  for (const file of ['a/server', 'a/peer', 'admin/root']) {
    const issued = await own.issue({
      commonName: file.split('/')[1],
      hosts: [cluster.host('a')],
      ...validity,
    })
    writeFileSync(cluster.path(`${file}.crt`), issued.cert)
    writeFileSync(cluster.path(`${file}.key`), issued.key)
  }
  copy(['a'])
  await expectClear()
}, 60_000)

test('a renewal that only some members have is no rotation', async () => {
  const cluster = await createCluster(['a', 'b', 'c'])
  for (const step of ['start', 'keys', 'finish']) await cluster.setUp(`cert rotate ${step}`)
  const { read, copy, expectClear } = await deploy(cluster, ['a', 'b', 'c'])
  const before = read('a/ca.crt')
  await cluster.setUp('cert renew --days 3650')
  expect(read('a/ca.crt')).not.toBe(before)
  copy(['a'])
  await expectClear()
}, 60_000)

test('a member that cannot report its CAs gets a note, and one that fails to is a problem', async () => {
  const cluster = await createCluster(['a'])
  const run = (report: object) => {
    const reports = [{ member: { id: 1n, name: 'a' }, status: {}, ...report }]
    return checkRotation(cluster.path('admin/ca.crt'), reports as never)
  }
  const failed = { detailsError: 'no response' }
  expect(await run(failed)).toEqual({ problems: [], notes: [] })

  await cluster.setUp('cert rotate start')
  const certificates = [CertificateStatus.create({ shownTo: 'clients' })]
  const older = MemberStatus.create({ status: {} as never, version: '0.6.0', certificates })
  const noted = { problems: [], notes: [expect.stringContaining('a does not report its CAs')] }
  expect(await run({ details: older })).toEqual(noted)
  // etcd has no details, and an unreachable member is reported anyway.
  expect(await run({})).toEqual(noted)
  expect(await run({ status: undefined })).toEqual({ problems: [], notes: [] })
  for (const report of [failed, { details: MemberStatus.create({ version: '0.7.0' }) }])
    expect((await run(report)).problems).toMatchObject([
      { detail: 'member a did not report its CAs' },
    ])
})
