import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { Authority, writeIdentity } from '../../support/certificates.js'
import { testHost } from '../../support/hosts.js'
import { entryPoint } from '../../support/member-process.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { imageHealthCheck } from './containers.js'

const tls = '--cert-file server.crt --key-file server.key'
const mutual = `--listen-client-urls https://127.0.0.1:PORT1 ${tls} --trusted-ca-file ca.crt`
const onlyClient = `${mutual} --client-cert-allowed-cn client`
const peer = 'http://127.0.0.1:PORT2'
const oneOfTwo =
  `--name a --listen-peer-urls ${peer} --initial-advertise-peer-urls ${peer} ` +
  `--initial-cluster a=${peer},b=http://127.0.0.1:PORT3`

/** Starts a member in a folder with certificates. Its check shares neither folder nor variables. */
async function start(
  line: string,
  variables: Record<string, string> = {},
  readyText = 'ready to serve client requests',
) {
  const folder = await temporaryFolder('health')
  onTestFinished(() => folder.remove())
  const ports = await freePorts(3)
  const fill = (text: string) => text.replace(/PORT(\d)/g, (_, at) => String(ports[at - 1]))
  const authority = await Authority.create()
  writeIdentity(folder.path, 'ca', authority.identity)
  writeIdentity(folder.path, 'server', await authority.issue({ hosts: ['db.example'] }))
  const client = writeIdentity(
    folder.path,
    'client',
    await authority.issue({ commonName: 'client' }),
  )
  writeFileSync(
    join(folder.path, 'etcd.yml'),
    fill(
      'listen-client-urls: https://127.0.0.1:PORT1\nclient-transport-security:\n  auto-tls: true\n',
    ),
  )
  const env = Object.entries(variables).map(([name, value]) => [name, fill(value)])
  const member = await StartedProcess.start({
    command: process.execPath,
    args: [entryPoint, ...fill(line).split(' ').filter(Boolean)],
    env: { ...Object.fromEntries(env), ETCD_GRPC_SERVER: testHost },
    cwd: folder.path,
    readyText,
  })
  onTestFinished(() => member[Symbol.asyncDispose]())
  // Other tests run members too.
  const args = [entryPoint, ...imageHealthCheck(), '--pid', String(member.pid)]
  const check = (env = {}, ...flags: string[]) =>
    new Promise((resolve) => {
      execFile(process.execPath, [...args, ...flags], { env }, (error, stdout, stderr) =>
        resolve(`${error?.code ?? 0}: ${stdout}${stderr}`),
      )
    })
  return { member, check, client }
}

describe("the image's health check", () => {
  test.each([
    ['a variable', '', { ETCD_LISTEN_CLIENT_URLS: 'http://127.0.0.1:PORT1' }],
    ['a flag', '--port PORT1', { ETCD_LISTEN_CLIENT_URLS: 'http://127.0.0.1:PORT2' }],
    ['a configuration file with automatic TLS', '--config-file etcd.yml'],
    ['a Unix socket', '--listen-client-urls unix:etcd.sock'],
    ['a Unix socket with TLS', `--listen-client-urls unixs://localhost:1 ${tls}`],
    ['a host allowlist', '--port PORT1 --host-whitelist db.example'],
    ['a separate HTTP URL', '--port PORT1 --listen-client-http-urls http://127.0.0.1:PORT2'],
    ['client certificates', mutual],
    ['a metrics URL', `${onlyClient} --listen-metrics-urls http://127.0.0.1:PORT2`],
  ])('follows %s', async (_name, line, variables = undefined) => {
    const { check } = await start(line, variables)
    expect(await check()).toMatch(/^0: \S+ is ready\n$/)
  })

  test('needs a certificate that the member accepts, and a running member', async () => {
    const { member, check, client } = await start(onlyClient)
    expect(await check()).toMatch(/^1: .*cannot reach.*set ETCDCTL_CERT/s)
    const identity = { ETCDCTL_CERT: client.cert, ETCDCTL_KEY: client.key }
    expect(await check(identity, '--json')).toMatch(/^0: \{"url":"https:\S+","ready":true\}\n$/)
    await member.kill()
    expect(await check()).toMatch(/^1: .*found no running member/)
  })

  test('does not blame the certificate while the member waits to join', async () => {
    const line = `${mutual.replace('PORT1', 'PORT1,unixs://localhost:1')} ${oneOfTwo} --initial-cluster-state existing`
    const { check } = await start(line, {}, '"decision":"wait"')
    const output = await check()
    expect(output).toMatch(/^1: .*is not listening yet/s)
    expect(output).not.toContain('certificate')
  })

  test('fails without a quorum', async () => {
    const { check } = await start(`--port PORT1 ${oneOfTwo} --wait-cluster-ready-timeout 1ms`)
    expect(await check()).toMatch(/^1: .*is not ready/)
  })
})
