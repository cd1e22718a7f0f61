import { expect, test } from 'vitest'
import { connect } from '../../src/index.js'
import { Authority, writeIdentity } from '../support/certificates.js'
import {
  allocateMemberSpecs,
  ClusterProcesses,
  type MemberSpec,
} from '../support/cluster-processes.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { connectTls } from '../support/tls-client.js'

async function allocateSecureSpecs(folder: string): Promise<readonly MemberSpec[]> {
  const specs = await allocateMemberSpecs(folder)
  return specs.map((spec) => ({ ...spec, peerUrl: spec.peerUrl.replace('http:', 'https:') }))
}

async function expectToShareData(cluster: ClusterProcesses): Promise<void> {
  const [first = '', , last = ''] = cluster.endpoints
  await using writer = connect(first)
  await using reader = connect(last)
  await writer.put('greeting', 'hello')
  expect(await reader.get('greeting')).toBe('hello')
}

test('members with mutual TLS form a cluster that rejects other peers', async () => {
  await using folder = await temporaryFolder('tls-cluster')
  const authority = await Authority.create()
  const files = writeIdentity(
    folder.path,
    'member',
    await authority.issue({ commonName: 'member' }),
  )
  const root = writeIdentity(folder.path, 'root', authority.identity)
  const specs = await allocateSecureSpecs(folder.path)
  await using cluster = await ClusterProcesses.start({
    engine: 'memory',
    folder: folder.path,
    specs,
    flags: [
      '--peer-cert-file',
      files.cert,
      '--peer-key-file',
      files.key,
      '--peer-client-cert-auth',
      '--peer-trusted-ca-file',
      root.cert,
      '--peer-cert-allowed-cn',
      'member',
    ],
  })
  await expectToShareData(cluster)

  const port = Number(new URL(specs[0]?.peerUrl ?? '').port)
  const ca = authority.identity.cert
  expect(await connectTls(port, { ca, ...(await authority.issue({ commonName: 'member' })) })).toBe(
    'served',
  )
  expect(await connectTls(port, { ca, ...(await authority.issue({ commonName: 'other' })) })).toBe(
    'closed',
  )
  expect(await connectTls(port, { ca })).toBe('closed')
})

test('members with --peer-auto-tls form a cluster without certificate files', async () => {
  await using folder = await temporaryFolder('auto-tls-cluster')
  const specs = await allocateSecureSpecs(folder.path)
  await using cluster = await ClusterProcesses.start({
    engine: 'memory',
    folder: folder.path,
    specs,
    flags: ['--peer-auto-tls'],
  })
  await expectToShareData(cluster)
})
