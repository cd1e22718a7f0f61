import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { access, readdir } from 'node:fs/promises'
import { connect } from 'node:net'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { ClusterService } from '../../src/wire/generated/services.js'
import { longElectionTimeoutFlags, type MemberSpec } from '../support/cluster-processes.js'
import { testHost } from '../support/hosts.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { ClusterClients } from './cluster-clients.js'

const script = fileURLToPath(new URL('../../scripts/cluster.ts', import.meta.url))

/** The cluster details that the script prints. */
interface Described {
  readonly folder: string
  readonly endpoints: readonly string[]
}

test('one command starts three members, and a signal stops them and deletes their data', {
  timeout: 60_000,
}, async () => {
  await using started = await startScript('--engine', 'memory')
  const { folder, endpoints } = describe(started.output)
  expect(endpoints).toHaveLength(3)
  await access(folder)
  const specs = endpoints.map(specAt)
  using clients = new ClusterClients(specs)
  await clients.converged(specs)
  const [first, , third] = specs
  if (first === undefined || third === undefined) throw new Error('no member')
  expect(await clients.put(first, 'key', 'value')).toHaveProperty('response')
  expect(await clients.read(third, 'key')).toBe('value')

  expect(await started.stop('SIGINT')).toEqual({ code: 0, signal: null })
  await expect(access(folder)).rejects.toMatchObject({ code: 'ENOENT' })
  for (const spec of specs) expect(await clients.read(spec, 'key', {}, 500)).not.toBe('value')
})

test('the cluster survives a killed leader and reports the new one', {
  timeout: 120_000,
}, async () => {
  await using started = await startScript()
  const reader = new OutputReader(started)
  const [, first = ''] = await reader.next(/^leader: (\w) \(term/m)
  started.write('k\n')
  const [, second = ''] = await reader.next(/^leader: (\w) \(term \d+\), after [\d.]+ s without/m)
  // The order is unspecified, because status polling races with the exit event.
  expect(started.output).toMatch(new RegExp(`^${first} \\| exited: SIGKILL`, 'm'))
  expect(started.output).toMatch(/^no leader/m)
  expect(second).not.toBe(first)

  started.write(`start ${first}\nr ${first}\nm ${first}\np\n`)
  await reader.next(/^unknown command: start/m)
  await reader.next(new RegExp(`^${first} restarted on 127.0.0.1:`, 'm'))
  await reader.next(new RegExp(`^leader: ${first} \\(term`, 'm'))
  await reader.next(new RegExp(`^${first} +leader +127.0.0.1:`, 'm'))

  started.write(`s ${second}\nk ${first}\n`)
  await reader.next(new RegExp(`^${second} \\| stopped`, 'm'))
  await reader.next(/^quorum lost: 1 of 3 members running, 2 required/m)
  started.write('q\n')
  expect(await started.ended).toEqual({ code: 0, signal: null })
})

test('a transfer completes once the new leader is known, even if another member is unresponsive', async () => {
  await using started = await startScript('--engine', 'memory', ...longElectionTimeoutFlags)
  const reader = new OutputReader(started)
  started.write('p\n')
  const [, successor = ''] = await reader.next(/^(\w) +follower /m)
  const [, frozen = '', pid = ''] = await reader.next(/^(\w) +follower +\S+ +(\d+)/m)
  process.kill(Number(pid), 'SIGSTOP')

  started.write(`m ${successor}\np\nk ${frozen}\nq\n`)
  expect(await started.ended).toEqual({ code: 0, signal: null })
  const announcedThenListed = `^leader: ${successor} \\(term.*^${successor} +leader `
  expect(started.output).toMatch(new RegExp(announcedThenListed, 'ms'))
})

test('commands add a member, remove one, and wipe the data of one', async () => {
  await using started = await startScript()
  const reader = new OutputReader(started)
  const { folder, endpoints } = describe(started.output)
  const specOfC = specAt(endpoints[2] ?? '')
  using clients = new ClusterClients([specOfC])
  expect(await clients.put(specOfC, 'key', 'value')).toHaveProperty('response')
  started.write('a\nx b\nl c\n')
  await reader.next(/^d joined as a voting member/m)
  await reader.next(/^b removed from the cluster/m)
  await reader.next(/^c rejoined as a new voting member/m)
  expect((await readdir(folder)).sort()).toEqual(['a', 'c', 'd'])
  using reconnected = new ClusterClients([specOfC])
  expect(await reconnected.read(specOfC, 'key')).toBe('value')
  const { members } = await reconnected
    .of(specOfC)
    .call(ClusterService.memberList, { linearizable: true })
  expect(members.map(({ name }) => name).sort()).toEqual(['a', 'c', 'd'])
  started.write('q\n')
  expect(await started.ended).toEqual({ code: 0, signal: null })
})

test('a cluster that cannot start exits with the reason', { timeout: 60_000 }, async () => {
  await using folder = await temporaryFolder('script')
  const ended = await StartedProcess.run({
    command: process.execPath,
    args: ['--import', 'tsx', script, '--', '--no-such-flag'],
    // The cluster creates its data folder here. tsx also keeps its cache here.
    env: { TMPDIR: folder.path },
  })
  expect(ended).toMatchObject({ code: 1, output: expect.stringContaining('--no-such-flag') })
  const left = await readdir(folder.path)
  expect(left.filter((name) => name.startsWith('metastore-'))).toEqual([])
})

test('members and their data do not outlive a killed script', { timeout: 60_000 }, async () => {
  await using started = await startScript()
  const { folder, endpoints } = describe(started.output)
  await access(folder)
  await started.kill()
  await waitFor('all members have exited and their data is deleted', async () => {
    const answers = await Promise.all(endpoints.map(isServed))
    return !answers.includes(true) && !existsSync(folder)
  })
})

test('the cluster stops when its parent process exits', { timeout: 60_000 }, async () => {
  const command = `${process.execPath} --import tsx ${script}; true`
  await using shell = await StartedProcess.start({
    command: '/bin/sh',
    args: ['-c', command],
    readyText: 'Ctrl-C to stop',
  })
  const { folder } = describe(shell.output)
  await access(folder)
  await shell.kill()
  expect(shell.output).toContain('stopped')
  expect(existsSync(folder)).toBe(false)
})

/** Reads a process's output sequentially. */
class OutputReader {
  readonly #process: StartedProcess
  #read = 0

  constructor(process: StartedProcess) {
    this.#process = process
  }

  /** Waits for `pattern` to appear after the previous match. */
  async next(pattern: RegExp): Promise<RegExpExecArray> {
    let found: RegExpExecArray | null = null
    await waitFor(
      `${pattern} in ${this.#process.output}`,
      () => {
        found = pattern.exec(this.#process.output.slice(this.#read))
        return found !== null
      },
      40_000,
    )
    if (found === null) throw new Error('nothing found')
    const match: RegExpExecArray = found
    this.#read += match.index + match[0].length
    return match
  }
}

function startScript(...flags: readonly string[]): Promise<StartedProcess> {
  return StartedProcess.start({
    command: process.execPath,
    args: ['--import', 'tsx', script, '--', '--grpc-server', testHost, ...flags],
    stdin: 'pipe',
    readyText: 'Ctrl-C to stop',
  })
}

async function isServed(endpoint: string): Promise<boolean> {
  const [host, port] = endpoint.split(':')
  const socket = connect({ host: host ?? '', port: Number(port) })
  const isOpen = once(socket, 'connect').then(
    () => true,
    () => false,
  )
  return isOpen.finally(() => socket.destroy())
}

function describe(output: string): Described {
  return {
    folder: /data directory: (\S+)/.exec(output)?.[1] ?? '',
    endpoints: /--endpoints=(\S+)/.exec(output)?.[1]?.split(',') ?? [],
  }
}

function specAt(endpoint: string): MemberSpec {
  return { name: endpoint, endpoint, peerUrl: '', dataDirectory: '' }
}
