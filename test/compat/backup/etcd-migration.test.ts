import { execFile, execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { messageOf } from '../../../src/base/errors/errors.js'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { filesIn } from '../../storage/file-kinds.js'
import { entryPoint, type ServerProcess, startEtcd } from '../../support/member-process.js'
import { serveMember } from '../../support/served-member.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'
import { projectRoot } from '../../tidy/source-tree.js'

interface Spec {
  name: string
  endpoint: string
  peerUrl: string
}

let folder: TemporaryFolder
let specs: [Spec, Spec, Spec]
let running: AsyncDisposable[]
const at = (...names: string[]) => join(folder.path, ...names)

beforeEach(async () => {
  folder = await temporaryFolder('migration')
  running = []
  const ports = await freePorts(6)
  specs = ['a', 'b', 'c'].map((name, index) => ({
    name,
    endpoint: `127.0.0.1:${ports[index]}`,
    peerUrl: `http://127.0.0.1:${ports[index + 3]}`,
  })) as typeof specs
})

afterEach(async () => {
  await Promise.all(running.map((each) => each[Symbol.asyncDispose]()))
  await folder.remove()
})

function etcdctl({ endpoint }: Spec, ...words: string[]): string {
  return String(execFileSync('etcdctl', ['--endpoints', endpoint, ...words], { stdio: 'pipe' }))
}

const listOf = (members: Spec[]) => members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()

async function startEtcds(flags: string[] = [], suffix = '') {
  const initialCluster = listOf(specs)
  const started = await Promise.all(
    specs.map((spec) =>
      startEtcd({ dataDirectory: at(spec.name + suffix), spec, initialCluster, flags }),
    ),
  )
  running.push(...started)
  return started as [ServerProcess, ServerProcess, ServerProcess]
}

/** One at a time, because a leader waits for seconds if its successor stops too. */
async function stop(etcds: ServerProcess[]): Promise<void> {
  for (const { process } of etcds) await process.stop()
}

/** As with kubeadm, each member's --initial-cluster lists only those that were there when it joined. */
async function start(spec: Spec, ...flags: string[]) {
  const earlier = specs.slice(0, specs.indexOf(spec) + 1)
  const values = {
    engine: 'level',
    name: spec.name,
    'data-dir': at(spec.name),
    'listen-client-urls': 'http://127.0.0.1:0',
    'listen-peer-urls': spec.peerUrl,
    'initial-advertise-peer-urls': spec.peerUrl,
    'initial-cluster': listOf(earlier),
    'initial-cluster-state': earlier.length > 1 ? 'existing' : 'new',
  }
  const words = Object.entries(values).flatMap(([name, value]) => [`--${name}`, value])
  const served = await serveMember(...words, ...flags)
  running.push(served)
  return served.member
}

function etcdFiles() {
  return specs.flatMap(({ name }) =>
    filesIn(at(name, 'member')).map((file) => [file, statSync(at(name, 'member', file)).mtimeMs]),
  )
}

test('three members take the most advanced copy, with its IDs, history, leases and users', async () => {
  const [a, b] = specs
  const etcds = await startEtcds(['--snapshot-count', '5'])
  const key = Buffer.from('key')
  etcdctl(a, 'put', 'key', 'first')
  etcdctl(a, 'user', 'add', 'alice:secret')
  etcdctl(a, 'put', 'key', 'second')
  const status = etcdctl(b, 'endpoint', 'status', '--cluster', '-w', 'fields')
  const numbers = (name: string) =>
    [...status.matchAll(new RegExp(`"${name}" : (\\d+)`, 'g'))].map(([, digits = '']) =>
      BigInt(digits),
    )
  await etcds[0].process.stop()
  etcdctl(b, 'put', 'key', 'third')
  // etcd 3.4 does not store its index for a lease.
  const lease = BigInt(`0x${etcdctl(b, 'lease', 'grant', '600').split(' ')[1]}`)
  const { raft_term: term } = JSON.parse(etcdctl(b, 'get', 'key', '-w', 'json')).header
  await stop(etcds.slice(1))
  const before = etcdFiles()
  await expect(start(b)).rejects.toThrow(/--migrate-from-etcd$/)

  for (const flags of [['--migrate-from-etcd'], ['--migrate-from-etcd'], []]) {
    const members = await Promise.all(specs.map((spec) => start(spec, ...flags)))
    const memberIds = members.map(({ store }) => store.header().memberId)
    expect(new Set(memberIds)).toEqual(new Set(numbers('MemberID')))
    for (const { store } of members) {
      const { header, kvs } = await store.range({ key })
      expect(header?.clusterId).toBe(numbers('ClusterID')[0])
      expect(header?.raftTerm).toBeGreaterThan(term)
      expect(kvs).toMatchObject([{ value: Buffer.from('third'), modRevision: 4 }])
      expect(String((await store.range({ key, revision: 2 })).kvs[0]?.value)).toBe('first')
      await store.put({ key: Buffer.from('lock'), value: key, lease })
      expect((await store.auth.users()).users).toEqual(['alice'])
    }
    await Promise.all(members.map((member) => member.close()))
  }
  expect(etcdFiles()).toEqual(before)
})

test('every member stops if a write is only in the WAL, until etcd has applied it', async () => {
  let etcds = await startEtcds()
  // Databases as a crash leaves them, without the last write.
  for (const spec of specs) etcdctl(spec, 'snapshot', 'save', at(`${spec.name}.db`))
  etcdctl(specs[0], 'put', 'key', 'acknowledged')
  await stop(etcds)
  for (const { name } of specs) {
    const withoutChecksum = readFileSync(at(`${name}.db`)).subarray(0, -32)
    writeFileSync(at(name, 'member/snap/db'), withoutChecksum)
  }
  const migrate = (spec: Spec) => start(spec, '--migrate-from-etcd')
  for (const message of await Promise.all(specs.map((spec) => migrate(spec).catch(messageOf)))) {
    expect(message).toMatch(/only in etcd's WAL.*start etcd on all members/)
  }
  for (const { name } of specs) expect(readdirSync(at(name))).toEqual(['member'])
  etcds = await startEtcds()
  etcdctl(specs[0], 'put', 'any', 'key')
  await stop(etcds)
  for (const { store } of await Promise.all(specs.map(migrate))) {
    expect(String((await store.range({ key: Buffer.from('key') })).kvs[0]?.value)).toBe(
      'acknowledged',
    )
  }
})

/** Runs the commands of a step of "Go back to etcd" on a member's machine. */
async function goBack(step: 'save' | 'restore', spec: Spec): Promise<void> {
  const page = readFileSync(join(projectRoot, 'docs/operations/migrate-from-etcd.md'), 'utf8')
  const section = page.split('\n## ').find((text) => text.startsWith('Go back to etcd')) ?? ''
  const [example, save, restore, ...others] = section.match(/(?<=```sh\n).*?(?=```)/gs) ?? []
  const values = {
    name: spec.name,
    client_url: `http://${spec.endpoint}`,
    peer_url: spec.peerUrl,
    cluster: listOf(specs),
    new_dir: at(`${spec.name}-restored`),
  }
  expect(example?.match(/^\w+/gm)).toEqual(Object.keys(values))
  expect(others).toEqual([])
  const script = [
    `metastore() { "${process.execPath}" "${entryPoint}" "$@"; }`,
    'command -v etcdutl || etcdutl() { etcdctl "$@"; }',
    { save, restore }[step],
  ].join('\n')
  await promisify(execFile)('bash', ['-euc', script], {
    cwd: at(),
    env: { ...process.env, ...values },
  })
}

test("the manual's way back to etcd keeps later writes, under a new cluster ID", async () => {
  const [a] = specs
  const etcds = await startEtcds()
  etcdctl(a, 'put', 'key', 'before')
  etcdctl(a, 'user', 'add', 'alice:secret')
  const lease = BigInt(`0x${etcdctl(a, 'lease', 'grant', '600').split(' ')[1]}`)
  await stop(etcds)
  const members = await Promise.all(
    specs.map((spec) =>
      start(spec, `--listen-client-urls=http://${spec.endpoint}`, '--migrate-from-etcd'),
    ),
  )
  const { header } = await members[1].store.put({
    key: Buffer.from('key'),
    value: Buffer.from('after'),
    lease,
  })

  await goBack('save', a)
  await Promise.all(members.map((member) => member.close()))
  for (const spec of specs) {
    await goBack('restore', spec)
    const onOldDirectory = startEtcd({ dataDirectory: at(spec.name), spec })
    await expect(onOldDirectory).rejects.toThrow('member and proxy directories exist')
  }
  await startEtcds([], '-restored')

  for (const spec of specs) {
    const fields = etcdctl(spec, 'get', 'key', '-w', 'fields')
    expect(fields).toContain('"Value" : "after"')
    expect(fields).toContain(`"Revision" : ${header.revision}\n`)
    expect(fields).not.toContain(String(header.clusterId))
    expect(etcdctl(spec, 'get', 'key', '--rev=2')).toBe('key\nbefore\n')
    expect(etcdctl(spec, 'user', 'list')).toBe('alice\n')
    expect(etcdctl(spec, 'member', 'list').trim().split('\n')).toHaveLength(3)
  }
  etcdctl(a, 'lease', 'revoke', lease.toString(16))
  expect(etcdctl(a, 'get', 'key')).toBe('')
})
