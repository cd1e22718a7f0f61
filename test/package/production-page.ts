// Runs docs/operations/production.md and a member's replacement as their reader would, and checks what each section promises.
import { execFileSync } from 'node:child_process'
import { randomInt, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { chownSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { type RequestOptions, request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { connect as connectTls } from 'node:tls'
import { expect } from 'vitest'
import { connect } from '../../src/client/connect.js'
import { codeBlocks } from '../compat/docs/manual.js'
import { bash, openShell, type ShellSession } from '../support/shell-session.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { projectRoot } from './user.js'

const productionPage = 'docs/operations/production.md'
const replacementPage = 'docs/operations/cluster.md'
const nobody = 65534
const patienceMs = 120_000
const otherPath = { 'one machine': /^(ssh|scp) /m, 'three machines': /--config-file/ }
type Path = keyof typeof otherPath

/** A page's commands for one path, each with its heading and the output that is quoted for it. */
async function stepsOf(path: Path, page = productionPage) {
  const source = readFileSync(join(projectRoot, page), 'utf8')
  let position = 0
  return (await codeBlocks(page)).flatMap(({ language, code, outputs: [quoted = ''] }) => {
    position = source.indexOf(code, position + 1)
    if (language !== 'sh' || otherPath[path].test(code)) return []
    const heading = source
      .slice(0, position)
      .match(/(?<=^###? ).*/gm)
      ?.at(-1)
    const lines = code.trimEnd().split('\n')
    return lines.map((line) => ({ heading, line, quoted: line === lines.at(-1) ? quoted : '' }))
  })
}

/** The commands up to the service's first write, except those that copy folders. */
export async function commandsToProduction(path: Path): Promise<string[]> {
  const steps = await stepsOf(path)
  const end = steps.findIndex(({ heading }) => heading === 'Check the backup')
  return steps
    .slice(0, end)
    .filter(({ line }) => !line.startsWith('tar '))
    .flatMap(({ line }) => (line.startsWith('until ') ? [line] : line.split(/&&|[;|]/)))
}

interface Reader {
  readonly shell: ShellSession
  /** The path of a file in the reader's directory. */
  at(file: string): string
  /** The addresses of a, b and c. */
  readonly hosts: readonly string[]
  /** Runs the commands under the next heading, and returns their output. */
  follow(heading: string, steps?: Awaited<ReturnType<typeof stepsOf>>): Promise<string>
}

function openUnprivilegedShell(archive: string, home: string): Promise<ShellSession> {
  const where = (tool: string) => execFileSync('which', [tool], { encoding: 'utf8' }).trim()
  const bin = join(home, '.bin')
  mkdirSync(bin)
  symlinkSync(join(archive, 'bin/metastore'), join(bin, 'metastore'))
  for (const tool of ['mv', 'sleep']) symlinkSync(where(tool), join(bin, tool))
  const args = ['-i', `PATH=${bin}`, `HOME=${home}`, `XDG_CACHE_HOME=${home}`, where('bash')]
  if (process.getuid?.() !== 0) return openShell({ ...bash, command: 'env', args }, home)
  chownSync(home, nobody, nobody)
  const user = [`--reuid=${nobody}`, `--regid=${nobody}`, '--clear-groups']
  return openShell({ ...bash, command: 'setpriv', args: [...user, 'env', ...args] }, home)
}

export async function followProductionPage(archive: string): Promise<void> {
  await using home = await temporaryFolder('production')
  await using shell = await openUnprivilegedShell(archive, home.path)
  expect((await shell.run('echo "$EUID"')).output).toMatch(/^[1-9]/)
  // The page's ports are free on loopback addresses of our own.
  const network = `127.${randomInt(1, 255)}.${randomInt(255)}.`
  const remaining = await stepsOf('one machine')
  const reader: Reader = {
    shell,
    at: (file) => join(home.path, file),
    hosts: [11, 12, 13].map((host) => network + host),
    async follow(heading, steps = remaining) {
      expect(steps[0]?.heading).toBe(heading)
      const start = shell.output().length
      while (steps[0]?.heading === heading) {
        const [{ line, quoted }] = steps.splice(0, 1)
        const run = () => shell.run(line.replaceAll('127.0.0.', network), patienceMs)
        const result = { code: 0, output: expect.stringContaining(quoted) }
        if (!line.includes('--from')) expect(await run(), line).toEqual(result)
        else await expect.poll(run, { timeout: patienceMs }).toEqual(result)
      }
      return shell.output().slice(start)
    },
  }
  await reader.follow('Start the members')
  await reader.follow('Connect')
  await checkService(reader)
  await reader.follow('Check the backup')
  await reader.follow('Add administrators')
  await checkRenewal(reader)
  await checkReplacement(reader)
  await checkWebUi(reader)
  expect(remaining).toEqual([])
}

function serviceFiles({ at }: Reader) {
  const [caFile, certFile, keyFile] = ['ca.crt', 'client.crt', 'client.key'].map((file) =>
    at(`shop/${file}`),
  )
  return { caFile, certFile, keyFile }
}

function serviceTls(reader: Reader) {
  const [ca, cert, key] = Object.values(serviceFiles(reader)).map((file) => readFileSync(file))
  return { ca, cert, key }
}

/** Sends one request on a new connection. */
async function send(host: string, path: string, tls: RequestOptions, body?: object) {
  const method = body === undefined ? 'GET' : 'POST'
  const sent = request({ host, port: 2379, path, method, agent: false, ...tls })
  sent.end(body && JSON.stringify(body))
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  return { status: response.statusCode, body: await text(response) }
}

async function checkService(reader: Reader): Promise<void> {
  await reader.follow('Give a service access')
  const tls = serviceTls(reader)
  const [host] = reader.hosts
  const denied = { status: 403, body: expect.stringContaining('permission denied') }
  const key = btoa('shop-secrets/key')
  expect(await send(host, '/v3/kv/put', tls, { key })).toEqual(denied)
  expect(await send(host, '/v3/kv/range', tls, { key })).toEqual(denied)
  for (const readOnly of ['shop/settings/key', 'shop/secrets/key'].map((name) => btoa(name))) {
    expect(await send(host, '/v3/kv/range', tls, { key: readOnly })).toMatchObject({ status: 200 })
    expect(await send(host, '/v3/kv/put', tls, { key: readOnly })).toEqual(denied)
  }
  expect(await send(host, '/v3/auth/user/list', tls, {})).toEqual(denied)
  await expect(send(host, '/v3/kv/range', { ca: tls.ca }, { key })).rejects.toThrow()
}

async function servedSerial(reader: Reader, host: string): Promise<string> {
  const socket = connectTls({ host, port: 2379, ...serviceTls(reader) })
  await once(socket, 'secureConnect')
  const { serialNumber } = socket.getPeerCertificate()
  socket.destroy()
  return serialNumber
}

async function checkRenewal(reader: Reader): Promise<void> {
  const { at, hosts } = reader
  const serialOf = (file: string) => new X509Certificate(readFileSync(at(file))).serialNumber
  const servers = ['a/server.crt', 'b/server.crt', 'c/server.crt']
  const files = [...servers, 'a/peer.crt', 'admin/root.crt', 'shop/client.crt']
  const before = files.map(serialOf)
  const endpoints = hosts.map((host) => `https://${host}:2379`)
  await using client = connect(endpoints, { tls: serviceFiles(reader) })
  // Only the first loop keeps its connection, and only its client retries.
  const requests = [
    () => client.put('shop/state/load', 'value'),
    ...hosts.map((host) => async () => {
      const response = await send(host, '/v3/kv/put', serviceTls(reader), {
        key: btoa('shop/state/load'),
      })
      expect(response).toMatchObject({ status: 200 })
    }),
  ]
  const failures: unknown[] = []
  const counts = requests.map(() => 0)
  let isRenewed = false
  const load = requests.map(async (sendOne, index) => {
    for (; !isRenewed; counts[index]++) await sendOne().catch((error) => failures.push(error))
  })
  const moreRequests = () => {
    const start = [...counts]
    return waitFor('requests', () => counts.every((count, index) => count > start[index] + 2))
  }
  try {
    await moreRequests()
    await reader.follow('Renew the certificates')
    await expect
      .poll(() => Promise.all(hosts.map((host) => servedSerial(reader, host))), { timeout: 20_000 })
      .toEqual(servers.map(serialOf))
    await moreRequests()
  } finally {
    isRenewed = true
    await Promise.all(load)
  }
  expect(failures).toEqual([])
  expect(files.filter((file) => before.includes(serialOf(file)))).toEqual([])
}

async function checkReplacement(reader: Reader): Promise<void> {
  const voters = (list: string) => list.match(/^[abc] +\w+ +voter/gm) ?? []
  const before = voters((await reader.shell.run('metastore member list')).output)
  const section = 'Replace a member'
  const steps = await stepsOf('one machine', replacementPage)
  const output = await reader.follow(
    section,
    steps.filter(({ heading }) => heading === section),
  )
  const after = voters(output.split('no problems').at(-1) ?? '')
  expect(after).toHaveLength(3)
  expect(after.filter((row) => !before.includes(row))).toEqual([expect.stringMatching(/^c /)])
  const ownCopy = { key: btoa('shop/state/greeting'), serializable: true }
  const { body } = await send(reader.hosts[2], '/v3/kv/range', serviceTls(reader), ownCopy)
  expect(body).toContain(btoa('hello'))
}

async function checkWebUi(reader: Reader): Promise<void> {
  const output = await reader.follow('Open the web UI')
  const browser = {
    ca: readFileSync(reader.at('browser-ca.crt')),
    pfx: readFileSync(reader.at('ann.p12')),
    passphrase: /password\W+(\S+)$/im.exec(output)?.[1],
  }
  const [host] = reader.hosts
  expect((await send(host, '/', browser)).body).toContain('<title>')
  const fromPage = { ...browser, headers: { origin: `https://${host}:2379` } }
  expect((await send(host, '/v3/auth/user/list', fromPage, {})).body).toContain('"shop"')
}
