import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { silentLogger } from '../../src/base/logging/logger.js'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { Member } from '../../src/member/member.js'
import { system } from '../../src/system/index.js'
import { ClusterService, KvService } from '../../src/wire/generated/services.js'
import { MemberListRequest, RangeRequest } from '../../src/wire/index.js'
import { invoke } from '../member/configuration/invoke.js'
import { hostFlags } from '../support/hosts.js'
import { startMember } from '../support/member-process.js'
import { RawClient } from '../support/raw-client.js'
import { type TemporaryFolder, temporaryFolder } from '../support/temporary-folder.js'

let folder: TemporaryFolder

beforeEach(async () => {
  folder = await temporaryFolder('addresses')
})

afterEach(() => folder.remove())

interface StartedMember extends AsyncDisposable {
  readonly member: Member
}

/** Starts a member without --advertise-client-urls. */
async function start(listenUrls: string, data = 'data'): Promise<StartedMember> {
  const words = ['--engine=memory', ...hostFlags(), ...flagsOf(listenUrls)]
  const invocation = invoke({ words: [...words, '--data-dir', join(folder.path, data)] })
  if (invocation.kind === 'print') throw new Error(invocation.text)
  const { configuration } = invocation
  const member = await Member.start(configuration, {
    ...system,
    logger: silentLogger,
    onFatal: () => {},
  })
  return { member, [Symbol.asyncDispose]: () => member.close() }
}

function flagsOf(listenUrls: string): string[] {
  return [`--listen-client-urls=${listenUrls}`, '--advertise-client-urls=']
}

/** Returns the client URLs that the member list reports for `endpoint`. */
async function advertisedAt(endpoint: string): Promise<readonly string[]> {
  const client = new RawClient(endpoint)
  try {
    const { members } = await client.call(ClusterService.memberList, MemberListRequest.create())
    return members.flatMap(({ clientUrls }) => clientUrls)
  } finally {
    client.close()
  }
}

test('a Unix socket serves clients and is deleted when the member stops', async () => {
  const path = join(folder.path, 'etcd.sock:1')
  await using started = await start(`unix://${path},http://127.0.0.1:${await freePort()}`)
  const [first, second] = await advertisedAt(`unix:${path}`)
  expect(first).toBe(`unix://${path}`)
  expect(second).toMatch(/^http:\/\/127\.0\.0\.1:/)
  await started.member.close()
  expect(existsSync(path)).toBe(false)
})

test('a socket path without a leading slash is relative to the working directory', async () => {
  const path = join(folder.path, 'm1:0')
  const url = `unix://${relative(process.cwd(), path)}`
  await using _member = await start(url)
  expect(await advertisedAt(`unix:${path}`)).toEqual([url])
})

test('replaces a stale socket, but not a live socket or a regular file', async () => {
  const path = join(folder.path, 'etcd.sock')
  const dataDirectory = join(folder.path, 'data')
  const flags = flagsOf(`unix://${path}`)
  await using killed = await startMember({ engine: 'memory', dataDirectory, flags })
  await killed.process.kill()
  expect(existsSync(path)).toBe(true)
  await using _member = await start(`unix://${path}`)
  const inUse = `cannot listen on ${path}: the address is already in use`
  await expect(start(`unix://${path}`, 'other')).rejects.toThrow(inUse)
  expect(await advertisedAt(`unix:${path}`)).toEqual([`unix://${path}`])
  const letter = join(folder.path, 'letter.txt')
  await writeFile(letter, 'dear all')
  await expect(start(`unix://${letter}`, 'other')).rejects.toThrow('the address is already in use')
  expect(existsSync(letter)).toBe(true)
})

test('rejects a socket path that the system would truncate', async () => {
  const path = join(folder.path, 'x'.repeat(108))
  await expect(start(`unix://${path}`)).rejects.toThrow(/socket path exceeds \d+ bytes/)
})

test.each(['0.0.0.0', '[::]'])(
  'a member listening on %s advertises a machine address',
  async (host) => {
    const port = await freePort()
    await using _member = await start(`http://${host}:${port}`)
    const [url = ''] = await advertisedAt(`127.0.0.1:${port}`)
    expect(url).toMatch(new RegExp(`^http://.+:${port}$`))
    expect(url).not.toContain(host)
    const client = new RawClient(url.replace('http://', ''))
    await client.call(KvService.range, RangeRequest.create({ key: Buffer.from('a') }))
    client.close()
  },
)
