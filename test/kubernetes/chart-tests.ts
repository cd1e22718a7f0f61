import { X509Certificate } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { connect as connectTls, createSecureContext } from 'node:tls'
import { beforeAll, describe, expect, test } from 'vitest'
import { generateBackupKey } from '../../src/archive/target/index.js'
import { connect } from '../../src/client.js'
import { block, confirmed } from '../guest/manual.js'
import { Authority } from '../support/certificates.js'
import { entryPoint } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'
import { type TemporaryFolder, temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import type { ApiServer } from './api-server.js'
import { firstChart, helm, parentChart, render } from './helm.js'
import { Pods, type Secrets } from './pods.js'

const core = '/api/v1/namespaces/apps'
const statefulSetPath = '/apis/apps/v1/namespaces/apps/statefulsets/metastore'
const values = { backup: { claimName: 'backups', keySecretName: 'backup-key' } }
const backupKey = { 'backup.key': await generateBackupKey() }

let folder: TemporaryFolder
let server: ApiServer
let pods: Pods

const read = (path: string) => readFileSync(join(folder.path, path), 'utf8')
const get = async (path: string) => JSON.parse((await server.send(path)).body)
const apply = (changes = {}, options = {}) =>
  helm(
    'upgrade --install',
    { ...values, ...changes },
    { kubeconfig: server.kubeconfig, ...options },
  )

async function send(path: string, object: object, method?: string): Promise<void> {
  const { status, warning, body } = await server.send(path, object, method)
  expect(status, body).toBeLessThan(300)
  expect(warning).toBeUndefined()
}

/** Runs `metastore` on the administrator's machine. */
async function administer(...args: string[]): Promise<void> {
  const options = { command: process.execPath, args: [entryPoint, ...args], cwd: folder.path }
  const { code, output } = await StartedProcess.run(options)
  expect(code, output).toBe(0)
}

/** Runs `metastore` in a pod, and returns its output. */
async function exec(...args: string[]): Promise<string> {
  const { code, output } = await pods.exec(0, 'metastore', ...args)
  expect(code, output).toBe(0)
  return output
}

/** What the manual's `kubectl create secret` makes of the files. */
function secretOf(name: string, ...more: string[]) {
  const members = readdirSync(join(folder.path, 'members')).map((file) => `members/${file}`)
  const files = [...members, 'admin/root.crt', 'admin/root.key', ...more]
  const stringData = Object.fromEntries(files.map((path) => [path.split('/')[1], read(path)]))
  return { metadata: { name }, stringData }
}

async function storedSecrets(): Promise<Secrets> {
  const { data } = await get(`${core}/secrets/metastore-tls`)
  const files = Object.entries<string>(data).map(([name, value]) => [name, atob(value)])
  return { 'metastore-tls': Object.fromEntries(files), 'backup-key': backupKey }
}

function createClaim(name: string, accessMode: string, annotations = {}) {
  const spec = { accessModes: [accessMode], resources: { requests: { storage: '1Gi' } } }
  return send(`${core}/persistentvolumeclaims`, { metadata: { name, annotations }, spec })
}

function releaseTests(): void {
  test('has pods that the restricted Pod Security Standard admits, and that its objects select', async () => {
    const { metadata, spec } = (await get(statefulSetPath)).spec.template
    const data = { name: 'data', persistentVolumeClaim: { claimName: 'data-metastore-0' } }
    await send(`${core}/pods`, {
      metadata: { ...metadata, name: 'metastore-0' },
      spec: { ...spec, volumes: [...spec.volumes, data] },
    })
    expect(spec.containers[0].securityContext.readOnlyRootFilesystem).toBe(true)
    expect(spec.containers[0].args).toContain('--auto-compaction-retention=168h')

    const budget = await get('/apis/policy/v1/namespaces/apps/poddisruptionbudgets/metastore')
    expect(budget.spec.maxUnavailable).toBe(1)
    const policy = await get('/apis/networking.k8s.io/v1/namespaces/apps/networkpolicies/metastore')
    const selectors = [
      budget.spec.selector.matchLabels,
      policy.spec.podSelector.matchLabels,
      policy.spec.ingress[1].from[0].podSelector.matchLabels,
      (await get(`${core}/services/metastore`)).spec.selector,
      (await get(`${core}/services/metastore-members`)).spec.selector,
    ]
    for (const selector of selectors) {
      expect(selector).toHaveProperty(['app.kubernetes.io/instance'], 'metastore')
      expect(metadata.labels).toMatchObject(selector)
    }
  })

  test('rejects upgrades that would break it, and accepts others', async () => {
    await createClaim('local', 'ReadWriteOnce')
    for (const [changes, message] of [
      [{ replicas: 5 }, 'replicas is 5, but this cluster has 3 members'],
      [{ storage: { size: '16Gi' } }, 'storage has changed'],
      [{ tls: { certManager: true } }, 'tls.certManager has changed'],
      [{ backup: { ...values.backup, claimName: 'local' } }, 'local is not ReadWriteMany'],
      [{ backup: { ...values.backup, claimName: 'backup' } }, 'backup does not exist'],
      [{ backup: { url: 's3://bucket', secretName: 's3', plaintext: true } }, 's3 does not exist'],
      [{ backup: { ...values.backup, keySecretName: 'key' } }, 'no Secret key'],
      [{ backup: { ...values.backup, keySecretName: 'metastore-tls' } }, 'with a backup.key'],
    ] as const) {
      expect((await apply(changes)).output).toContain(message)
    }
    expect((await get(statefulSetPath)).metadata.generation).toBe(1)

    expect((await apply({ image: 'registry.example.com/metastore:2' })).code).toBe(0)
    expect((await get(statefulSetPath)).spec.template.spec.containers[0].image).toMatch(/:2$/)
  })

  test('keeps its member count even if the objects are applied without Helm', async () => {
    const put = async (replicas: number) => {
      const objects = await render({ ...values, replicas })
      const statefulSet = objects.find(({ kind }) => kind === 'StatefulSet')
      const path = `${statefulSetPath}?dryRun=All&fieldValidation=Strict`
      return (await server.send(path, statefulSet, 'PUT')).status
    }
    expect([await put(3), await put(5)]).toEqual([200, 422])
  })
}

function upgradeTests(): void {
  test('from 0.5.0 with --reuse-values keeps the objects and the security defaults', async () => {
    const options = { release: 'first', kubeconfig: server.kubeconfig }
    const reuse = (changes: object) => helm('upgrade --reuse-values', changes, options)
    const installed = () => get('/apis/apps/v1/namespaces/apps/statefulsets/first')
    const services = async () =>
      (await get(`${core}/services`)).items.map(({ metadata, spec }) => [metadata.uid, spec])
    await send(`${core}/secrets`, secretOf('first-tls'))
    const backup = { claimName: 'backups' }
    expect(
      await apply({ backup }, { ...options, chart: await firstChart(folder.path) }),
    ).toMatchObject({
      code: 0,
    })
    const [{ metadata, spec }, oldServices] = [await installed(), await services()]
    expect((await reuse({})).output).toContain('set backup.plaintext=true')
    const choice = { backup: { plaintext: true } }
    const renamed = await reuse({ ...choice, fullnameOverride: 'db' })
    expect(renamed.output).toContain('first cannot be renamed')

    expect(await reuse(choice)).toMatchObject({ code: 0 })
    const pod = spec.template.spec
    pod.containers[0].env = expect.arrayContaining(pod.containers[0].env)
    pod.containers[0].readinessProbe.initialDelaySeconds = 35
    pod.terminationGracePeriodSeconds = 600
    expect(await installed()).toMatchObject({ metadata: { uid: metadata.uid }, spec })
    expect(await services()).toEqual(oldServices)

    expect(
      await reuse({ fullnameOverride: 'first', podSecurityContext: { runAsUser: '' } }),
    ).toMatchObject({ code: 0 })
    const { securityContext } = (await installed()).spec.template.spec
    expect(securityContext).toEqual({ ...pod.securityContext, runAsUser: undefined })
  })

  test('of a parent chart can add a cluster, but cannot rename one', async () => {
    const named = (fullnameOverride: string) => ({ image: 'metastore:1', fullnameOverride })
    const chart = parentChart(folder.path, { config: named('config'), locks: named('locks') })
    const setLocks = (locks: object) => apply({ locks }, { chart, release: 'shop' })
    for (const name of ['config-tls', 'locks-tls']) await send(`${core}/secrets`, secretOf(name))
    expect(await setLocks({ enabled: false })).toMatchObject({ code: 0 })
    expect(await setLocks({ enabled: true })).toMatchObject({ code: 0 })
    expect((await setLocks({ fullnameOverride: '' })).output).toContain('locks cannot be renamed')
  })
}

/** Reads a key as a client of the Service would. Returns the status, or 0 without a response. */
function statusOfRead(ordinal: number, key: string, tls: object): Promise<number | undefined> {
  const target = { host: '127.0.0.1', port: pods.port(ordinal, 2379), path: '/v3/kv/range' }
  const options = { ...target, ...tls, method: 'POST', agent: false }
  return new Promise((resolve) => {
    request({ ...options, servername: 'metastore.apps.svc' }, (response) => {
      resolve(text(response).then(() => response.statusCode))
    })
      .on('error', () => resolve(0))
      .end(JSON.stringify({ key: btoa(key) }))
  })
}

/** Starts all pods, and expects each to deny the very first read of a client without permission. */
async function startGuarded(tls: object): Promise<void> {
  const secureContext = createSecureContext(tls)
  const firstStatus = async (ordinal: number) => {
    let status: number | undefined
    const responds = async () => {
      status = await statusOfRead(ordinal, 'secret', { secureContext })
      return status !== 0 && status !== 503
    }
    await waitFor('the first response', responds, 90_000)
    return status
  }
  const [, ...statuses] = await Promise.all([pods.start(), ...pods.ordinals.map(firstStatus)])
  expect(statuses).toEqual([403, 403, 403])
}

/** Returns the serial number of the certificate on a port, or undefined if the port rejects ours. */
function serialAt(ordinal: number, port: number, tls: object): Promise<string | undefined> {
  return new Promise((resolve) => {
    const servername = `metastore-${ordinal}.metastore-members.apps.svc`
    const target = { host: '127.0.0.1', port: pods.port(ordinal, port), servername }
    const socket = connectTls({ ...target, ...tls, ALPNProtocols: ['h2'] })
    socket.on('error', () => {}).on('close', () => resolve(undefined))
    socket.once('data', () => {
      resolve(socket.getPeerCertificate().serialNumber)
      socket.destroy()
    })
  })
}

const serialOf = (pem: string) => new X509Certificate(pem).serialNumber

function podTests(): void {
  const tlsOf = (ca: string, name: string) => ({
    ca: read(ca),
    cert: read(`${name}.crt`),
    key: read(`${name}.key`),
  })
  const app = () => tlsOf('app/ca.crt', 'app/client')
  const connectApp = () => {
    const endpoints = pods.ordinals.map(
      (ordinal) => `https://127.0.0.1:${pods.port(ordinal, 2379)}`,
    )
    return connect(endpoints, { tls: app(), timeoutMs: 60_000 })
  }
  const acknowledged: string[] = []

  async function expectDataAndAuth(): Promise<void> {
    await using client = connectApp()
    const keys = (await client.list('app/')).map(({ key }) => key)
    expect(keys).toEqual(expect.arrayContaining(acknowledged))
    for (const ordinal of pods.ordinals) {
      expect(await statusOfRead(ordinal, 'app/first', app())).toBe(200)
      expect(await statusOfRead(ordinal, 'secret', app())).toBe(403)
    }
  }

  beforeAll(async () => {
    const [statefulSet, service] = [
      await get(statefulSetPath),
      await get(`${core}/services/metastore`),
    ]
    pods = await Pods.create(statefulSet, service, await storedSecrets())
    return () => pods[Symbol.asyncDispose]()
  })

  test('run without privileges, and can write only to their volumes', async () => {
    const { output } = await pods.exec(0, 'sh', '-c', 'cat /proc/self/status')
    expect(output).toMatch(/^Uid:\t[1-9]/m)
    expect(output).toMatch(/^CapEff:\t0+$/m)
    expect(output).toMatch(/^NoNewPrivs:\t1$/m)
    expect((await pods.exec(0, 'touch', '/data/file', '/tmp/file', 'file')).code).toBe(0)
    const reason = pods.sandbox.mountsReadOnly ? 'Read-only file system' : 'Permission denied'
    expect((await pods.exec(0, 'touch', '/file')).output).toContain(reason)
  })

  test('require authentication from the first request', async () => {
    await startGuarded(app())
    for (const ordinal of pods.ordinals) expect(pods.log(ordinal)).not.toContain('has no effect')
    await exec('user', 'add', 'app', '--write', 'app/', '--cert-only')
    await using client = connectApp()
    await client.put('app/first', 'value')
    acknowledged.push('app/first')
    await expectDataAndAuth()
  })

  test('load renewed certificates while they run, and take no client for a peer', async () => {
    const old = serialOf(read('members/server.crt'))
    await administer('cert', 'renew', 'members', 'admin')
    await send(`${core}/secrets/metastore-tls`, secretOf('metastore-tls'), 'PUT')
    pods.project(await storedSecrets())
    const peer = tlsOf('members/peer-ca.crt', 'members/peer')
    expect(serialOf(read('members/server.crt'))).not.toBe(old)
    for (const ordinal of pods.ordinals) {
      expect(await serialAt(ordinal, 2379, app())).toBe(serialOf(read('members/server.crt')))
      expect(await serialAt(ordinal, 2380, peer)).toBe(serialOf(peer.cert))
      expect(await serialAt(ordinal, 2380, { ...app(), ca: peer.ca })).toBeUndefined()
    }
  })

  test('lose no write in a rolling restart', async () => {
    await using client = connectApp()
    const write = async () => {
      const key = `app/${crypto.randomUUID()}`
      await client.put(key, 'value')
      acknowledged.push(key)
    }
    for (const ordinal of pods.ordinals.toReversed()) {
      expect(await pods.stop(ordinal)).toBe(0)
      await Promise.all([write(), pods.start([ordinal])])
    }
    await expectDataAndAuth()
  })

  test('replace a member that has lost its volume', async () => {
    await pods.loseVolumes([1])
    await pods.start([1])
    await expectDataAndAuth()
  })

  test('can save, verify and read backups', async () => {
    const isArchived = async () => {
      const { output } = await pods.exec(0, 'metastore', 'export', 'app/', '--from', '/backup')
      return acknowledged.every((key) => output.includes(key.slice('app/'.length)))
    }
    await waitFor('the backup has every write', isArchived, 60_000)
    await exec('snapshot', 'list', '/backup', '--verify')
    await exec('snapshot', 'save', 'backup.db')
    await exec('snapshot', 'status', '/tmp/backup.db')
  })

  test('restore data and users after the loss of all volumes', async () => {
    await pods.loseVolumes()
    await startGuarded(app())
    expect(pods.ordinals.map((ordinal) => pods.log(ordinal)).join()).toContain(
      'restored the cluster',
    )
    await expectDataAndAuth()
  })

  test("recover from the loss of most volumes with the manual's commands", async () => {
    const setRecovery = async (recovery: boolean) => {
      const { code, output } = await apply({ recovery })
      expect(code, output).toBe(0)
      const statefulSet = await get(statefulSetPath)
      pods.update(statefulSet, await get(`${core}/services/metastore`))
      return statefulSet.spec
    }
    const usual = await setRecovery(false)
    await pods.loseVolumes([1, 2])
    const { updateStrategy, template } = await setRecovery(true)
    expect(updateStrategy).toEqual({ type: 'OnDelete' })
    const probes = Object.keys(template.spec.containers[0]).filter((key) => key.endsWith('Probe'))
    expect(probes).toEqual(['readinessProbe'])
    const steps = confirmed(await block('operations/recover', /touch start/)).replace(
      /kubectl .*? -- /g,
      '',
    )
    await pods.stop(0)
    for (const ordinal of pods.ordinals) {
      await pods.launch(ordinal, 'Recovery mode')
      const { code, output } = await pods.exec(ordinal, 'sh', '-c', steps)
      expect(code, output).toBe(0)
      await pods.ready(ordinal)
    }
    await expectDataAndAuth()
    expect(await pods.stop(2)).toBe(0)
    expect((await pods.exec(2, 'test', '-e', 'start')).code).toBe(1)
    await pods.launch(2, 'Recovery mode')
    expect(await pods.stop(2)).toBe(0)
    expect(await setRecovery(false)).toEqual(usual)
    await pods.start([2])
    await expectDataAndAuth()
  })
}

/** Starts pods on certificates that are issued as the chart's Certificates and Issuers describe. */
async function runWithCertManager(): Promise<void> {
  const objects = await render({ tls: { certManager: true } })
  const all = (wanted: string) => objects.filter(({ kind }) => kind === wanted)
  const certificates = all('Certificate').map(({ spec }) => spec)
  const authorities = new Map<string, Authority>()
  for (const { secretName, commonName } of certificates.filter(({ isCA }) => isCA)) {
    authorities.set(secretName, await Authority.create(commonName))
  }
  const authorityOf = (name: string) =>
    authorities.get(all('Issuer').find(({ metadata }) => metadata.name === name).spec.ca.secretName)
  const issueAll = async () => {
    const secrets: Secrets = {}
    for (const spec of certificates.filter(({ isCA }) => !isCA)) {
      const { commonName, dnsNames: hosts = [], usages } = spec
      const ends = ['server', 'client'].filter((end) => usages.includes(`${end} auth`))
      const purpose = ends.length === 2 ? 'peer' : ends[0]
      const authority = authorityOf(spec.issuerRef.name)
      const { cert, key } = await authority.issue({ commonName, hosts, purpose })
      secrets[spec.secretName] = {
        'ca.crt': authority.identity.cert,
        'tls.crt': cert,
        'tls.key': key,
      }
    }
    return secrets
  }
  const clients = authorityOf('metastore-client-ca')
  const app = { ca: clients.identity.cert, ...(await clients.issue({ commonName: 'app' })) }
  const service = all('Service').find(({ spec }) => !spec.clusterIP)
  await using started = await Pods.create(all('StatefulSet')[0], service, await issueAll())
  pods = started
  await startGuarded(app)

  const renewed = await issueAll()
  pods.project(renewed)
  await exec('put', 'secret', 'value')
  expect(await serialAt(0, 2379, app)).toBe(serialOf(renewed['metastore-server-tls']['tls.crt']))
  const { 'ca.crt': ca, 'tls.crt': cert, 'tls.key': key } = renewed['metastore-peer-tls']
  expect(await serialAt(0, 2380, { ca, cert, key })).toBe(serialOf(cert))
  expect(await serialAt(0, 2380, { ...app, ca })).toBeUndefined()
}

/** Tests the Helm chart on another file's API server, because starting one takes long. */
export function chartTests(apiServer: () => ApiServer): void {
  beforeAll(async () => {
    folder = await temporaryFolder('chart')
    server = apiServer()
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
    await send('/api/v1/namespaces', { metadata: { name: 'apps', labels } })
    await send(`${core}/serviceaccounts`, { metadata: { name: 'default' } })
    await createClaim('backups', 'ReadWriteMany')
    await send(`${core}/secrets`, { metadata: { name: 'backup-key' }, stringData: backupKey })
    const hosts = ['metastore', 'first', 'config', 'locks'].map(
      (name) => `--san=*.${name}-members.apps.svc`,
    )
    await administer('init', 'members=metastore.apps.svc', ...hosts)
    await administer('cert', 'client', 'app')
    await send(`${core}/secrets`, secretOf('metastore-tls'))
    const { code, output } = await apply()
    expect(code, output).toBe(0)
    expect(output).not.toMatch(/warning/i)
    return () => folder.remove()
  })

  describe('the installed release', releaseTests)
  describe('an upgrade', upgradeTests)
  describe('its pods', podTests)

  test('an installation is rejected if its Secret or earlier volumes do not fit', async () => {
    const install = async (release: string) => (await apply({}, { release })).output
    expect(await install('missing')).toContain('metastore init members=missing.apps.svc')
    await send(`${core}/secrets`, secretOf('other-tls'))
    expect(await install('other')).toContain('is not valid for *.other-members.apps.svc')
    await send(`${core}/secrets`, secretOf('leak-tls', 'admin/ca.key'))
    expect(await install('leak')).toContain('holds a CA key')
    await send(`${core}/secrets`, { metadata: { name: 'empty-tls' } })
    expect(await install('empty')).toContain('has no ca.crt')
    await createClaim('data-old-0', 'ReadWriteOnce', { 'metastore/members': '5' })
    expect(await install('old')).toContain('this cluster has 5 members')
  })

  test('pods run on the certificates that it requests from cert-manager', runWithCertManager)
}
