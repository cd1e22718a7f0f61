// Follows the manual's switch to peer certificates, on members whose peer ports count as exposed.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { read } from '../docs/pages.js'
import { Authority, writeIdentity } from '../support/certificates.js'
import { allocateMemberSpecs, clusterFlags, type MemberSpec } from '../support/cluster-processes.js'
import { type ServerProcess, startMember } from '../support/member-process.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { remedyIn } from './printed.js'

type Variables = Record<string, string>

const page = 'docs/operations/tls-and-auth.md'
const heading = 'Switch to peer certificates'
const [, section] = read(page).split(`## ${heading}\n`)
const [preparation, update, trust] = [...section.matchAll(/```sh\n(.*?)```/gs)].map(([, block]) =>
  block.trim(),
)
const patience = { timeout: 60_000, interval: 250 }
const enable = 'auth enable --password-stdin'

async function startPlainCluster(statement: Variables) {
  const folder = await temporaryFolder('peer-certificates')
  const running = new Map<string, ServerProcess>()
  onTestFinished(async () => {
    for (const member of running.values()) await member[Symbol.asyncDispose]()
    await folder[Symbol.asyncDispose]()
  })
  const authority = await Authority.create()
  const { cert, key } = writeIdentity(folder.path, 'peer', await authority.issue())
  const ca = writeIdentity(folder.path, 'ca', authority.identity).cert
  const files = { 'peer.crt': cert, 'peer.key': key, 'peer-ca.crt': ca }
  const variablesIn = (block: string): Variables =>
    Object.fromEntries([...block.matchAll(/(\w+)=(\S+)/g)].map(([, name, to]) => [name, files[to]]))
  const plain = await allocateMemberSpecs(folder.path)
  const secure = plain.map((each) => ({ ...each, peerUrl: each.peerUrl.replace('http', 'https') }))
  const login = { ETCDCTL_USER: 'root:secret' }
  const run = (line: string, via = plain) =>
    runLine(line, { ...login, ETCDCTL_ENDPOINTS: endpointsOf(via) }, 'secret')
  const healthy = () => expect.poll(() => run('status'), patience).toMatchObject({ code: 0 })

  async function start(specs: readonly MemberSpec[], at: number, environment: Variables) {
    const { name, dataDirectory, endpoint, peerUrl } = specs[at]
    const listen = `--listen-peer-urls=${peerUrl.replace('127.0.0.1', '0.0.0.0')}`
    const flags = [...clusterFlags(specs[at], specs), listen]
    const port = Number(endpoint.split(':')[1])
    const options = { name, dataDirectory, port, flags, environment }
    running.set(name, await startMember({ engine: 'memory', ...options }))
  }

  /** Returns the others, once they have shown that they have a quorum. */
  async function stop(at: number) {
    await running.get(plain[at].name).process.stop()
    const others = plain.toSpliced(at, 1)
    expect(await run('put key value', others)).toMatchObject({ code: 0 })
    return others
  }

  async function switchToCertificates() {
    const { members } = JSON.parse((await run('status --json')).out)
    const prepared = { ...statement, ...variablesIn(preparation) }
    for (const at of plain.keys()) {
      await stop(at)
      await start(plain, at, prepared)
      await healthy()
    }
    const { NODE_EXTRA_CA_CERTS: _, ...kept } = prepared
    for (const [at, { name, peerUrl }] of secure.entries()) {
      const env = { ...process.env, ...login, ETCDCTL_ENDPOINTS: endpointsOf(await stop(at)) }
      const { id } = members.find((each) => each.name === name)
      const line = update.replace('ID', id).replace(/https:\S+/, peerUrl)
      await promisify(execFile)('sh', ['-c', line], { env })
      await start(secure, at, { ...kept, ...variablesIn(trust) })
      await healthy()
    }
  }

  async function restartWithoutStatement() {
    await stop(0)
    await start(secure, 0, { ...variablesIn(`${preparation} ${trust}`), NODE_EXTRA_CA_CERTS: '' })
    await healthy()
  }

  await Promise.all(plain.map((_, at) => start(plain, at, statement)))
  return { run, switchToCertificates, restartWithoutStatement }
}

function endpointsOf(specs: readonly MemberSpec[]): string {
  return specs.map(({ endpoint }) => endpoint).join()
}

test('a cluster that auth enable rejects switches to peer certificates with its quorum', async () => {
  const cluster = await startPlainCluster({})
  const remedy = remedyIn((await cluster.run(enable)).err, 'protect-peer-port')
  expect(remedy.text).toContain(`"${heading}" in ${page}`)
  expect(remedy.commands).toContain(update.replace(/https:\S+/, 'URL'))
  await cluster.switchToCertificates()
  expect(await cluster.run(enable)).toMatchObject({ code: 0 })
}, 180_000)

test('a cluster with authentication switches, and then needs no statement', async () => {
  const cluster = await startPlainCluster({ ETCD_PEER_PORT_FIREWALLED: 'true' })
  expect(await cluster.run(enable)).toMatchObject({ code: 0 })
  await cluster.switchToCertificates()
  await cluster.restartWithoutStatement()
}, 180_000)
