import { expect, test } from 'vitest'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { TestPeer } from '../../consensus/peers/test-peer.js'
import { Authority, writeIdentity } from '../../support/certificates.js'
import { serveMember } from '../../support/served-member.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const ca = await Authority.create()
const hosts = { a: '127.0.0.1', b: '127.0.0.2', c: '127.0.0.3' }
type Name = keyof typeof hosts
const patience = { timeout: 20_000 }
const rejection = expect.stringContaining("the certificate is a removed member's")

/** Starts member a. No certificate's common name is its member's name. */
async function startCluster(stack: AsyncDisposableStack, hostsOf: (name: Name) => string[]) {
  const folder = stack.use(await temporaryFolder('removed-certificate'))
  const [port] = await freePorts(1)
  const urlOf = (name: Name) => `https://${hosts[name]}:${port}`
  const issue = (name: Name) => ca.issue({ commonName: 'peer', hosts: hostsOf(name) })
  const start = async (name: Name, members: Name[], ...flags: string[]) => {
    const { cert, key } = writeIdentity(folder.path, name, await issue(name))
    const served = await serveMember(
      `--name=${name}`,
      '--listen-client-urls=http://127.0.0.1:0',
      `--listen-peer-urls=${urlOf(name)}`,
      `--initial-advertise-peer-urls=${urlOf(name)}`,
      `--initial-cluster=${members.map((each) => `${each}=${urlOf(each)}`)}`,
      `--peer-cert-file=${cert}`,
      `--peer-key-file=${key}`,
      `--peer-trusted-ca-file=${writeIdentity(folder.path, 'ca', ca.identity).cert}`,
      '--peer-client-cert-auth',
      ...flags,
    )
    return stack.use(served)
  }
  const a = await start('a', ['a'])
  const { store } = a.member
  const { clusterId, memberId } = (await store.put({ key: Buffer.from('key') })).header
  /** Resolves once the new member has published its name. */
  const add = async (name: Name, members: Name[]) => {
    const { member } = await store.cluster.addMember({ peerUrls: [urlOf(name)], isLearner: true })
    const served = await start(name, members, '--initial-cluster-state=existing')
    const names = async () => (await store.members()).map((each) => each.name)
    await expect.poll(names, patience).toContain(name)
    return async () => {
      await store.cluster.removeMember({ id: member.id })
      await served.member.close()
    }
  }
  /** Connects under an ID that the cluster does not know. */
  const dialAs = async (name: Name) => {
    const tls = { ...(await issue(name)), ca: ca.identity.cert }
    const peers = new Map([[memberId, [urlOf('a')]]])
    const options = {
      id: 9n,
      clusterId,
      peers,
      ownUrls: [urlOf(name)],
      network: { tls: () => tls },
    }
    const { network } = stack.use(await TestPeer.start(options))
    return () => network.isConnected(memberId)
  }
  return { add, dialAs, messages: () => a.lines.map(({ message }) => message) }
}

test("a removed member's certificate is rejected until member add", async () => {
  await using stack = new AsyncDisposableStack()
  const { add, dialAs, messages } = await startCluster(stack, (name) => [hosts[name]])
  const remove = await add('c', ['a', 'c'])
  const isConnected = await dialAs('c')
  await expect.poll(isConnected, patience).toBe(true)
  await remove()
  await expect.poll(messages, patience).toContainEqual(rejection)
  await expect.poll(isConnected, patience).toBe(false)
  await add('c', ['a', 'c'])
})

test('a certificate that the members share outlives a removal', async () => {
  await using stack = new AsyncDisposableStack()
  const { add, messages } = await startCluster(stack, () => Object.values(hosts))
  await (await add('c', ['a', 'c']))()
  await add('b', ['a', 'b'])
  expect(messages()).not.toContainEqual(rejection)
})
