import { once } from 'node:events'
import { connect } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { describe, expect, test } from 'vitest'
import { selfSigned, writeIdentity } from '../../../support/certificates.js'
import { serveMember } from '../../../support/served-member.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'
import { readFrames, textFrame, upgradeRequest } from '../../../support/websocket-frames.js'

function post(route: string, message: object, version = '1.1'): string {
  const body = JSON.stringify(message)
  const length = `content-length: ${Buffer.byteLength(body)}`
  return `POST /v3/${route}?utf8=1 HTTP/${version}\r\nhost: localhost\r\n${length}\r\n\r\n${body}`
}

const watch = { create_request: { key: 'k' } }
const put = (value: string) => post('kv/put', { key: 'k', value })

/** Parses each chunk of a response on its own. JSON never contains a raw CRLF. */
function messagesOf(response: string) {
  const body = response.slice(response.indexOf('\r\n\r\n') + 4)
  return [...body.matchAll(/(\w+)\r\n([^\r]+)\r\n/gy)].map(([, size = '', chunk = '']) => {
    expect(Buffer.byteLength(chunk)).toBe(Number.parseInt(size, 16))
    return JSON.parse(chunk)
  })
}

describe.concurrent.each([
  ['http', 0],
  ['https', 0],
  ['http', 1],
  ['https', 1],
])('%s with %d I/O threads', (scheme, threads) => {
  async function serve(...flags: string[]) {
    const folder = await temporaryFolder('http1')
    const identity = await selfSigned()
    const { cert, key } = writeIdentity(folder.path, 'server', identity)
    const served = await serveMember(
      '--listen-client-urls',
      `${scheme}://127.0.0.1:0`,
      '--grpc-server=own',
      `--io-threads=${threads}`,
      ...(scheme === 'https' ? ['--cert-file', cert, '--key-file', key] : []),
      ...flags,
    )
    const address = { host: '127.0.0.1', port: Number(new URL(served.url).port), ca: identity.cert }
    const open = () => (scheme === 'https' ? connectTls(address) : connect(address))
    return {
      store: served.member.store,
      open,
      responseMemory: served.member.store.budget.responses,
      /** Resolves once the response begins or the connection closes. */
      async send(request: string) {
        const socket = open()
        const client = { socket, text: '' }
        socket.on('error', () => {}).write(request)
        socket.setEncoding('utf8').on('data', (text) => {
          client.text += text
        })
        await new Promise((resolve) => socket.once('data', resolve).once('close', resolve))
        return client
      },
      async [Symbol.asyncDispose]() {
        await served[Symbol.asyncDispose]()
        await folder.remove()
      },
    }
  }

  test('each stream message is one chunk, also in a pipelined response', async () => {
    await using server = await serve()
    const live = await server.send(post('watch', watch))
    const unchunked = await server.send(post('watch', watch, '1.0'))
    const values = ['é"😀'.repeat(50_000), ...'abcdefgh', 'x'.repeat(65_500), 'the end']
    await server.send(values.map(put).join(''))
    const renewal = post('lease/keepalive', { ID: 1 })
    const replay = post('watch', { create_request: { key: 'k', start_revision: 1 } })
    const queued = await server.send(post('kv/put', { key: 'other' }) + renewal + replay)
    await waitFor(
      'all events',
      () =>
        [live, queued].every(({ text }) => /the end.*\n\r\n$/.test(text)) &&
        /the end.*\n$/.test(unchunked.text),
    )
    const [, , renewed = '', replayed = ''] = queued.text.split('HTTP/1.1 200')
    expect(messagesOf(renewed)).toMatchObject([{ result: { ID: '1' } }])
    expect(renewed).toMatch(/\r\n0\r\n\r\n$/)
    const lines = unchunked.text.split('\r\n\r\n')[1]?.trim().split('\n') ?? []
    for (const messages of [
      messagesOf(live.text),
      messagesOf(replayed),
      lines.map((line) => JSON.parse(line)),
    ]) {
      const events = messages.flatMap(({ result }) => result.events ?? [])
      expect(events.map(({ kv }) => kv.value).join() === values.join()).toBe(true)
    }
  })

  test('a response is one chunk, even if memory is scarce', async () => {
    await using server = await serve()
    Object.defineProperty(server.responseMemory, 'isScarce', { value: true })
    const values = [
      'é'.repeat(1024),
      'x'.repeat(1_046_000),
      'y'.repeat(1_046_000),
      'é"'.repeat(9000),
    ]
    for (const [at, value] of values.entries()) {
      const written = await server.send(post('kv/put', { key: `k${at}`, value }))
      expect(written.text).toContain('content-length')
      const client = await server.send(
        post('kv/range', { key: 'k', range_end: 'l' }) + post('kv/put', { key: 'other' }),
      )
      await waitFor('the next response', () => client.text.includes('\r\n0\r\n\r\nHTTP/1.1 200'))
      const [{ kvs }] = messagesOf(client.text)
      expect([kvs.length, kvs[at].value === value]).toEqual([at + 1, true])
    }
  })

  test('a paused WebSocket holds a part of its range, and gets one frame before its pong', async ({
    expect,
  }) => {
    await using server = await serve()
    const { store } = server
    const value = Buffer.alloc(200_000, 'v')
    const keys = Array.from({ length: 60 }, (_, at) => Buffer.from(`k${at}`))
    await Promise.all(keys.map((key) => store.put({ key, value })))
    const socket = server.open()
    socket.write(upgradeRequest('kv/range?utf8=1'))
    await once(socket, 'readable')
    socket.read()
    socket.write(textFrame({ key: 'k', range_end: 'l' }))
    await waitFor('the frame to start', () => socket.readableLength > 0)
    socket.write(Buffer.of(0x89, 0x80, 0, 0, 0, 0))
    await expect.poll(() => store.budget.used).toBeLessThan(1_000_000)
    await store.deleteRange({ key: Buffer.from('k'), rangeEnd: Buffer.from('l') })
    const frames = readFrames(Buffer.concat(await socket.toArray()))
    expect(frames.map(({ kind }) => kind)).toEqual(['text', 'pong', 'close'])
    const { kvs } = JSON.parse(String(frames[0]?.payload))
    expect(kvs.filter((kv) => kv.value === value.toString()).length).toBe(keys.length)
    await expect.poll(() => store.budget.used).toBe(0)
  })

  test('a new connection replaces an idle one, but no quiet watch or WebSocket', async ({
    expect,
  }) => {
    await using server = await serve('--max-client-connections=4')
    const watcher = await server.send(post('watch', { create_request: { key: 'quiet' } }))
    const webSocket = await server.send(upgradeRequest('watch'))
    const oldest = await server.send(put('1'))
    const kept = await server.send(put('2'))
    expect(kept.text).not.toMatch(/timeout=/)
    const isAdmitted = async () => (await server.send(post('watch', watch))).text !== ''
    await expect.poll(isAdmitted, { timeout: 30_000, interval: 500 }).toBe(true)
    await waitFor('the idle connection closes', () => oldest.socket.destroyed)
    kept.socket.write(post('watch', watch))
    await waitFor('the other one is reused', () => kept.text.includes('created'))
    expect(await isAdmitted()).toBe(false)
    expect([watcher, webSocket, kept].filter(({ socket }) => socket.destroyed)).toEqual([])
  })
})
