import { EventEmitter, once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterAll, expect, test } from 'vitest'
import { runCommand } from '../../../../src/cli/command.js'
import { execOf } from '../../../../src/cli/commands/history/follow-exec.js'
import { codeBlocks } from '../../../compat/docs/manual.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'

const server = await createMetastore()
const folder = await temporaryFolder('follow')
const { client } = server
const env = { ETCDCTL_ENDPOINTS: server.endpoints.join(), PATH: process.env.PATH, DIR: folder.path }
afterAll(async () => {
  await server.close()
  await folder.remove()
})

function follow(prefix: string, flags: (string | number)[], variables: object = {}) {
  const printed = { out: '', err: '' }
  const process = Object.assign(new EventEmitter(), {
    argv: ['node', 'metastore', 'history', prefix, '--prefix', '--follow', ...flags.map(String)],
    env: { ...env, ...variables },
    stdout: { write: (data: string) => (printed.out += data) },
    stderr: { write: (data: string) => (printed.err += data) },
  })
  const result = runCommand(process as never).then((code) => ({ code, ...printed }))
  const until = (part: string) => waitFor(part, () => (printed.out + printed.err).includes(part))
  return { result, until, interrupt: () => process.emit('SIGTERM') }
}

test('prints new revisions masked, and says how to resume when it is stopped', async () => {
  await client.put('a/old', '1')
  const feed = follow('a/', [])
  await feed.until('following the changes after')
  const revision = await client.put('a/password', 'hunter2-is-long', { reason: 'rotate' })
  await feed.until('put a/password')
  feed.interrupt()
  const { code, out, err } = await feed.result
  expect(code).toBe(0)
  expect(out).toMatch(/^revision \d+ .* reason "rotate"\n {2}put a\/password = "\*+"\n$/)
  expect(err).toContain(`to resume, pass --since ${revision}\n`)
})

test('the command reads the JSON that --json prints, and gets no credentials', async () => {
  const since = await client.put('b/old', '1')
  await client.put('b/password', 'hunter2-is-long', { reason: '$(touch "$DIR/ran")' })
  await client.deletePrefix('b/')
  const flags = ['--since', since, '--limit', 2, '--json']
  const exec = ['--exec', 'cat >> "$DIR/input"; printf %s "$ETCDCTL_TO_USER" >> "$DIR/input"']
  const { code, out } = await follow('b/', [...flags, ...exec], { ETCDCTL_TO_USER: 'a:b' }).result
  expect(code).toBe(0)
  expect(await readFile(`${folder.path}/input`, 'utf8')).toBe(out)
  expect(out).not.toContain('hunter2')
  expect(out.split('\n', 2).map((line) => JSON.parse(line))).toMatchObject([
    { revision: since + 1, reason: '$(touch "$DIR/ran")', changes: [{ masked: true }] },
    { changes: [{ type: 'delete', key: 'b/old' }, { key: 'b/password' }] },
  ])
  expect((await follow('b/', [...flags, '--show-secrets']).result).out).toContain('hunter2')
  const others = ['--since', since, '--until', since + 2, '--author', 'nobody']
  expect(await follow('b/', others).result).toMatchObject({ code: 0, out: '' })
})

test('a revision whose command has failed is delivered again after a resume', async () => {
  const since = await client.put('c/k', 'old')
  const good = await client.put('c/k', 'good')
  await client.put('c/k', 'bad')
  const feed = follow('c/', ['--since', since, '--exec', 'grep -q good'])
  await feed.until(`revision ${good + 1}: --exec exited with code 1; retrying in 1 s`)
  feed.interrupt()
  const { out, err } = await feed.result
  expect(out).not.toContain('bad')
  expect(err).toContain(`to resume, pass --since ${good}\n`)
})

test('a signal waits for the running command, and starts no other', async () => {
  const since = await client.put('d/k', '0')
  for (const value of ['1', '2']) await client.put('d/k', value)
  const script = 'echo >> "$DIR/started"; until [ -e "$DIR/go" ]; do sleep 0.01; done'
  const feed = follow('d/', ['--since', since, '--exec', script])
  const started = () => readFile(`${folder.path}/started`, 'utf8').catch(() => '')
  await waitFor('the command', async () => (await started()) !== '')
  feed.interrupt()
  await writeFile(`${folder.path}/go`, '')
  expect((await feed.result).err).toContain(`to resume, pass --since ${since + 1}\n`)
  expect(await started()).toBe('\n')
})

test.each([
  ['exit 3', 'exited with code 3'],
  ['sleep 100', 'timed out after 30 s'],
])('%s, which reads no input, is tried five times', async (command, problem) => {
  const clock = new FakeClock()
  const warnings: string[] = []
  const report = (line: string) => warnings.push(line)
  const exec = execOf(command, { env, clock, stop: new AbortController().signal, report })
  let failure: Error | undefined
  exec?.(7, 'x'.repeat(1 << 20)).catch((error) => (failure = error))
  let waited = 0
  await waitFor('the last attempt', async () => {
    if (command !== 'exit 3') await clock.advance(30_000)
    else if (waited < warnings.length) await clock.advance(1000 * 2 ** waited++)
    // The wait for the output of a failed command.
    else await clock.advance(200)
    return failure !== undefined
  })
  expect(failure?.message).toBe(`revision 7: --exec ${problem}; gave up after 5 attempts`)
  expect(warnings).toHaveLength(4)
})

test('the guide posts one message per revision to a webhook', async () => {
  const posts: string[] = []
  await using chat = createServer(async (request, response) => {
    posts.push(JSON.parse(await text(request)).text)
    response.end()
  }).listen(0, '127.0.0.1')
  await once(chat, 'listening')
  const WEBHOOK_URL = `http://127.0.0.1:${(chat.address() as AddressInfo).port}/hook`
  const blocks = await codeBlocks('docs/guides/history.md')
  const code = blocks.find((block) => block.code.includes('WEBHOOK_URL'))?.code ?? ''
  const [, script = ''] = /<<'EOF'\n(.*)\nEOF/s.exec(code) ?? []
  expect(code).toContain("metastore history app/ --prefix --follow --exec 'sh notify.sh'")
  await writeFile(`${folder.path}/notify.sh`, script)
  const since = await client.put('app/port', '80')
  await client.put('app/port', '81', { reason: '"quoted" <!channel> $(id)' })
  await client.delete('app/port')
  const flags = ['--since', since, '--limit', 2, '--exec', 'sh "$DIR/notify.sh"']
  expect((await follow('app/', flags, { WEBHOOK_URL }).result).code).toBe(0)
  expect(posts).toEqual([
    `Revision ${since + 1} by anonymous: "quoted" &lt;!channel&gt; $(id)\nput app/port`,
    `Revision ${since + 2} by anonymous: no reason\ndelete app/port`,
  ])
})

test.each([
  [['--exec', 'cat'], '--exec requires --follow'],
  [['--follow', '--exec', ' '], '--exec: must not be empty'],
])('rejects %j', async (flags, message) => {
  const { code, err } = await runLine(['history', 'a/', '--prefix', ...flags], env)
  expect([code, err]).toEqual([2, `metastore: ${message}\n`])
})

test('says that --until has passed', async () => {
  const { code, err } = await follow('a/', ['--until', 1]).result
  expect([code, err]).toEqual([0, expect.stringContaining('--until has already passed')])
})

test('warns of compacted revisions, continues, and then fails', async () => {
  const since = await client.put('e/k', '1')
  await client.put('e/k', '2')
  const revision = await client.put('e/k', '3')
  await server.store.compact({ revision })
  for (const start of [since, '1h']) {
    const { code, out, err } = await follow('e/', ['--since', start, '--limit', 1]).result
    expect(err).toContain(`warning: the history before revision ${revision} has been compacted`)
    expect(out).toContain('put e/k = "3"')
    expect(code).toBe(1)
  }
})
