import { inspect } from 'node:util'
import { describe, expect, test } from 'vitest'
import { boundFields } from '../../src/base/logging/log-fields.js'
import { redactUrl, redactUrlsIn } from '../../src/base/network/redact-url.js'
import { readInvocation } from '../../src/cli/parsing/command-line.js'
import { connect } from '../../src/client/connect.js'
import { connectFrom } from '../../src/client/connect-from.js'
import { ConnectionSettings } from '../../src/client/index.js'
import { readConfigText } from '../../src/member/configuration/index.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'

// The user is `localhost`, so that a URL that is cut short by mistake still names this machine.
const withPassword = (password: string, scheme = 'http://') =>
  `${scheme}localhost:${password}@127.0.0.1:1`
const passwords = [
  'hunter',
  ...[...'@,/#?:=%"['].map((delimiter) => `hunter${delimiter}hunter`),
  '7919,hunter',
]
const awkward = ['hunter hunter', 'hunter'.repeat(50)]
const urls = [...passwords, ...awkward].flatMap((password) =>
  ['http://', 'htp:/', ''].map((scheme) => withPassword(password, scheme)),
)

function expectHidden(text: string, url: string) {
  expect(text, url).not.toMatch(/hunter|7919/)
  expect(text, url).toMatch(/\*{8}@|credentials|unsupported|not supported/)
}

function thrownBy(work: () => unknown): string {
  try {
    return `no error: ${work()}`
  } catch (error) {
    return inspect(error)
  }
}

describe('no password is echoed by', () => {
  test.each([
    'get k --endpoints URL',
    'get k --endpoints 127.0.0.1:1,URL,127.0.0.1:2',
    'get k --endpoints 127.0.0.1:1 --endpoints URL',
    'status --endpoints URL',
    'mirror --from URL --to 127.0.0.1:1',
    'mirror --from 127.0.0.1:1 --to URL',
    'member add b --peer-urls URL --endpoints 127.0.0.1:1',
    'member list URL --endpoints 127.0.0.1:1',
    'serve URL',
    'URL',
  ])('metastore %s', async (line) => {
    for (const url of urls) {
      const words = line.split(' ').map((word) => word.replace('URL', () => url))
      const { code, out, err } = await runLine(words, {})
      expect(code, url).toBe(2)
      expectHidden(out + err, url)
    }
  })

  test.each([
    ['a string', (url) => connect(url)],
    ['an array', (url) => connect(url.split(','))],
    ['a variable', (url) => connectFrom({ ETCDCTL_ENDPOINTS: url })],
  ])('the client, with endpoints in %s', (_, open) => {
    for (const url of urls) {
      const text = thrownBy(() => open(url))
      expectHidden(text, url)
    }
  })

  test.each([
    'listen-client-urls',
    'listen-client-http-urls',
    'listen-peer-urls',
    'listen-metrics-urls',
    'advertise-client-urls',
    'initial-advertise-peer-urls',
    'initial-cluster',
  ])('the member flag --%s', (flag) => {
    for (const url of urls) {
      const words = [`--${flag}`, flag === 'initial-cluster' ? `default=${url}` : url]
      const text = thrownBy(() => {
        const setup = readInvocation({ words, environment: {}, readFile: readConfigText })
        return inspect(setup, { depth: null })
      })
      expectHidden(text, url)
    }
  })

  test.each(['distributed-tracing-address', 'discovery', 'discovery-endpoints', 'discovery-proxy'])(
    'the unsupported flag --%s',
    (flag) => {
      const words = [`--${flag}`, withPassword('hunter')]
      const text = thrownBy(() =>
        inspect(readInvocation({ words, environment: {}, readFile: readConfigText }).warnings),
      )
      expect(text).not.toContain('hunter')
    },
  )

  test.each(['init a=URL --dir DIR', 'init a=h --backup-url URL --dir DIR', 'snapshot status URL'])(
    'metastore %s',
    async (line) => {
      await using folder = await temporaryFolder('urls')
      for (const url of passwords.map((password) => withPassword(password, 'https://'))) {
        const words = line.replace('URL', url).replace('DIR', folder.path).split(' ')
        const { out, err } = await runLine(words, {})
        expectHidden(out + err, url)
      }
    },
  )

  test('a member that fails to start, if a URL was taken for a file', async () => {
    const url = withPassword('hunter')
    const { code, err } = await runLine(['--log-outputs', url], {})
    expect(code).toBe(1)
    expectHidden(err, url)
  })

  test.each([
    '--listen-client-urls http://127.0.0.1:0?token=hunter',
    '--initial-cluster default=http://127.0.0.1:1/?to=a@b&token=hunter',
    '--auth-token hunter',
    '--auth-token jwt,sign-method=HS256,priv-key=hunter==',
    '--auth-token jwt,sign-method=HS256,priv-key=hunter',
    '--listen-client-urls https://127.0.0.1:0 --cert-file -----BEGIN\nhunter --key-file -----BEGIN\nhunter',
  ])('a member that rejects %j', async (line) => {
    await using folder = await temporaryFolder('urls')
    const own = ['--data-dir', folder.path, '--listen-client-urls', 'http://127.0.0.1:0']
    const flags = line.replace(/(--\w[\w-]*) /g, '$1=').split(' ')
    const { code, out, err } = await runLine([...own, ...flags], {})
    expect(code, err).not.toBe(0)
    expect(err).toMatch(/^metastore: --(?:\w+-)+\w+: /m)
    expect(out + err).not.toContain('hunter')
  })

  test('the log, if a backup URL was taken for a directory', () => {
    for (const password of passwords) {
      const location = `/srv/${withPassword(password, 'gs:/')}`
      const error = new Error(`EACCES: mkdir '${location}'`)
      expectHidden(JSON.stringify(boundFields({ location, error })), location)
    }
  })
})

test.each([
  'ann@example.com',
  'http://a:1,http://b:2',
  'unix:///run/user@1000/etcd.sock',
  'file:///app/node_modules/@grpc/index.js:1:2',
  'file:///C:/app/node_modules/@grpc/index.js',
])('%s has no password to hide', (text) => {
  expect([redactUrl(text), redactUrlsIn(`at ${text}`)]).toEqual([text, `at ${text}`])
})

test('a socket path may contain @, and so may a URL path, which is dropped', () => {
  const settings = new ConnectionSettings({
    ETCDCTL_ENDPOINTS: 'unix:///a@b,HTTP://localhost:1/v3,http://[::1]:1/a@b',
  })
  expect(settings.endpoints()).toEqual(['unix:///a@b', 'http://localhost:1', 'http://[::1]:1'])
  return connect(settings.endpoints()).close()
})
