import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { Authority, writeIdentity } from '../../support/certificates.js'
import { entryPoint } from '../../support/member-process.js'
import { runLine } from '../../support/run-command.js'
import { serveMember } from '../../support/served-member.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

async function exposedMember() {
  const [own, other, client] = await freePorts(3)
  const [ownUrl, otherUrl] = [own, other].map((port) => `http://127.0.0.1:${port}`)
  const flags = [
    `--listen-peer-urls=http://0.0.0.0:${own}`,
    `--initial-advertise-peer-urls=${ownUrl}`,
  ]
  return { flags, ownUrl, otherUrl, clientAddress: `127.0.0.1:${client}` }
}

test('auth enable is rejected before it touches root', async () => {
  const { flags, otherUrl, clientAddress } = await exposedMember()
  await using served = await serveMember(...flags, `--listen-client-urls=http://${clientAddress}`)
  const { cluster, auth } = served.member.store
  const run = (line: string) => runLine(line, { ETCDCTL_ENDPOINTS: served.url }, 'secret')
  expect(await run('auth enable --dry-run')).toMatchObject({ code: 0 })
  await cluster.addMember({ peerUrls: [otherUrl], isLearner: true })
  for (const line of ['auth enable --dry-run', 'auth enable']) {
    const err = expect.stringContaining('--peer-port-firewalled')
    expect(await run(line)).toMatchObject({ code: 2, err })
  }
  expect((await auth.users()).users).toEqual([])
})

test('--initial-auth exits with status 2 before an exposed cluster is created', async () => {
  await using folder = await temporaryFolder('exposed')
  const { flags, ownUrl, otherUrl, clientAddress } = await exposedMember()
  const { cert, key } = writeIdentity(
    folder.path,
    'a',
    await (await Authority.create('ca')).issue(),
  )
  const dataDirectory = join(folder.path, 'data')
  const args = [
    entryPoint,
    ...flags,
    `--data-dir=${dataDirectory}`,
    `--initial-cluster=default=${ownUrl},other=${otherUrl}`,
    `--listen-client-urls=https://${clientAddress}`,
    `--cert-file=${cert}`,
    `--key-file=${key}`,
    `--trusted-ca-file=${cert}`,
    '--initial-auth',
  ]
  const { code, output } = await StartedProcess.run({ command: process.execPath, args })
  expect(output).toContain('ETCD_PEER_PORT_FIREWALLED=true')
  expect(code).toBe(2)
  expect(existsSync(join(dataDirectory, 'log'))).toBe(false)
})
