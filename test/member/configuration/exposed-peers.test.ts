import { expect, test } from 'vitest'
import { readInvocation } from '../../../src/cli/parsing/command-line.js'
import { exposedPeerUrl } from '../../../src/member/configuration/index.js'

const certificate = '--peer-cert-file=c --peer-key-file=k'
const verified = `${certificate} --peer-trusted-ca-file=ca`
const listen = (url: string) => `--listen-peer-urls=${url}`

test.each([
  [listen('http://0.0.0.0:1'), 'http://localhost:2', 'http://0.0.0.0:1'],
  [listen('http://127.0.0.1:1'), 'http://b:2', 'http://b:2'],
  [listen('http://127.0.0.1:1'), 'HTTP://b/path', 'HTTP://b/path'],
  [listen('http://127.0.0.1:1'), 'http://127.0.0.1.example:2', 'http://127.0.0.1.example:2'],
  [`${listen('https://[::]:1')} --peer-auto-tls`, 'https://b:2', 'https://[::]:1'],
  [`${listen('https://[::]:1')} ${certificate}`, 'https://b:2', 'https://[::]:1'],
  [`${listen('https://[::]:1')} ${verified}`, 'http://b:2', 'http://b:2'],
  [`${listen('https://[::]:1')} ${verified}`, 'https://b:2', undefined],
  [`${listen('http://0.0.0.0:1')} --peer-port-firewalled`, 'http://b:2', undefined],
  [listen('http://127.0.0.2:1'), 'http://[::1]:2', undefined],
  [listen('unix:///tmp/a'), 'unix:///tmp/b', undefined],
])('with %s and a peer at %s, the exposed address is %s', (flags, url, exposed) => {
  const invocation = readInvocation({
    words: flags.split(' '),
    environment: {},
    readFile: () => '',
  })
  if (invocation.kind !== 'serve') throw new Error('nothing to serve')
  const peer = { peerUrls: [url] }
  expect(exposedPeerUrl(invocation.configuration, [{ peerUrls: [] }, peer])).toBe(exposed)
  expect(exposedPeerUrl(invocation.configuration, [peer])).toBeUndefined()
})
