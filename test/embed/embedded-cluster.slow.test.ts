import { Etcd3 } from 'etcd3'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openLogger } from '../../src/cli/serve/logging.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { longElectionTimeoutMs } from '../support/cluster-processes.js'
import { createMetastore } from '../support/embedded-server.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'

const names = ['a', 'b', 'c'] as const

async function parseInitialMembers(): Promise<Record<string, string>> {
  const ports = await freePorts(names.length)
  return Object.fromEntries(names.map((name, at) => [name, `http://127.0.0.1:${ports[at]}`]))
}

test('three embedded servers form an in-memory cluster', async () => {
  const initialCluster = await parseInitialMembers()
  const servers = await Promise.all(names.map((name) => createMetastore({ name, initialCluster })))
  const [first, , third] = servers
  const client = new Etcd3({ hosts: [...(first?.endpoints ?? [])] })
  await client.put('key').value('value')
  client.close()
  const { kvs } = (await third?.store.range({ key: Buffer.from('key') })) ?? { kvs: [] }
  expect(kvs[0]?.value.toString()).toBe('value')
  const members = (await third?.store.members({ linearizable: true })) ?? []
  expect(members.map(({ name, peerUrls }) => [name, peerUrls]).sort()).toEqual(
    names.map((name) => [name, [initialCluster[name]]]),
  )
  const endpoints = servers.flatMap((server) => server.endpoints).sort()
  const known = members.flatMap(({ clientUrls }) => clientUrls).sort()
  expect(known).toEqual(endpoints.map((endpoint) => `http://${endpoint}`))
  await Promise.all(servers.map((server) => server.close()))
})

test('a closing leader transfers leadership and restarts from its data', async () => {
  await using folder = await temporaryFolder('embedded')
  const initialCluster = await parseInitialMembers()
  const start = (name: string) =>
    createMetastore({
      name,
      initialCluster,
      dataDirectory: `${folder.path}/${name}`,
      electionTimeoutMs: longElectionTimeoutMs,
    })
  const servers = await Promise.all(names.map(start))
  // After a split vote, a start stops waiting for a leader before this election timeout ends.
  await waitFor('a leader', () => servers.every(({ store }) => store.getRaftStatus().leaderId))
  const leader = servers.find(({ store }) => store.getRaftStatus().state === 'leader')
  const others = servers.filter((server) => server !== leader)
  const [other] = others
  if (leader === undefined || other === undefined) throw new Error('no leader')
  await leader.close()
  // The third member may not have heard of the successor yet.
  const statuses = others.map(({ store }) => store.getRaftStatus())
  expect(statuses.filter(({ state }) => state === 'leader')).toHaveLength(1)
  await other.store.put({ key: Buffer.from('key'), value: Buffer.from('later') })

  const again = await start(names[servers.indexOf(leader)] ?? '')
  await waitFor('the member has caught up', async () => {
    const { kvs } = await again.store.range({ key: Buffer.from('key'), serializable: true })
    return kvs[0]?.value.toString() === 'later'
  })
  await Promise.all([again, ...others].map((server) => server.close()))
})

test('every member logs the leader and each leader change', async () => {
  const initialCluster = await parseInitialMembers()
  const lines: Record<string, string[]> = { a: [], b: [], c: [] }
  const start = async (name: string) => {
    const destination = { write: (line: string) => void lines[name]?.push(line) }
    const logger = await openLogger({ level: 'info', format: 'json', destination })
    return createMetastore({ name, initialCluster, logger })
  }
  const servers = await Promise.all(names.map(start))
  const lastElected = (name: string) =>
    (lines[name] ?? []).map((line) => JSON.parse(line)).findLast((line) => line.leaderName)
  const agreed = (members: readonly string[]) => {
    const views = new Set(members.map((name) => JSON.stringify([lastElected(name)?.leaderName])))
    return views.size === 1 && lastElected(members[0] ?? '') !== undefined
  }
  await waitFor('all know the leader', () => agreed(names))
  const first = lastElected('a')
  expect(first).toMatchObject({
    level: 'info',
    msg: 'elected leader',
    caller: 'member/member.ts',
    leaderId: expect.stringMatching(/^[0-9a-f]{16}$/),
  })
  await servers[names.indexOf(first.leaderName)]?.close()
  const others = names.filter((name) => name !== first.leaderName)
  await waitFor('the others know another leader', () => {
    return agreed(others) && lastElected(others[0] ?? '').leaderName !== first.leaderName
  })
  await Promise.all(servers.map((server) => server.close()))
})

test('members can be awaited in turn, and a warning says how to go on without the last', async () => {
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => emitWarning.mockRestore())
  const options = { initialCluster: await parseInitialMembers(), waitClusterReadyTimeoutMs: 1 }
  await using a = await createMetastore({ ...options, name: 'a' })
  await using _b = await createMetastore({ ...options, name: 'b' })
  const warning = /creating a cluster; c: .*once with settings\['confirm-first-start'\]/s
  await waitFor('the warning', () => emitWarning.mock.calls.some(([text]) => warning.test(text)))
  expect(a.store.getRaftStatus().leaderId).toBe(0n)
  await using c = await createMetastore({ ...options, name: 'c' })
  await a.client.put('key', 'value')
  expect(await c.client.get('key')).toBe('value')
})

test('an initial member can start later than the others, but cannot restart without its data', async () => {
  const initialCluster = await parseInitialMembers()
  const start = (name: string, settings = {}) => createMetastore({ name, initialCluster, settings })
  const confirmed = { 'confirm-first-start': true }
  const initialMembers = await Promise.all(['a', 'b'].map((name) => start(name, confirmed)))
  await initialMembers[0]?.store.put({ key: Buffer.from('key'), value: Buffer.from('value') })

  const late = await start('c')
  const { kvs } = await late.store.range({ key: Buffer.from('key') })
  expect(kvs[0]?.value.toString()).toBe('value')
  await late.close()
  await expect(start('c')).rejects.toMatchObject({
    code: 'data-lost',
    message: expect.stringMatching(
      /^member [0-9a-f]{16} has already been bootstrapped, according to /,
    ),
  })
  await Promise.all(initialMembers.map((server) => server.close()))
})
