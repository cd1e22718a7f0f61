import { expect, test } from 'vitest'
import { readSources } from './source-tree.js'
import { textMatches } from './text-matches.js'

/** How many matches each file may have, by who defines the text. For our own errors, add a field to `ErrorFields`. */
const allowed = {
  etcd: { 'src/client/transport/open-call.ts': 2, 'src/ui/base/server.ts': 2 },
  'grpc-js': {
    'src/client/transport/grpc-call.ts': 5,
    'src/client/transport/server-connection.ts': 1,
    'src/net/rpc/grpc-js-host.ts': 1,
  },
  Node: {
    'src/base/encoding/syntax-problems.ts': 1,
    'src/extras/recovery/recover/look-peers.ts': 1,
  },
  'parsers and validators': { 'src/client/issue-text.ts': 3, 'src/transfer/toml-tree.ts': 1 },
  'metastore 0.11.0': { 'src/base/errors/old-texts.ts': 3 },
}

test('no code matches the text of our own errors', () => {
  const found = readSources('src')
    .filter(
      ({ path, text }) =>
        !path.includes('/generated/') && /message|reason|details|warning|error/i.test(text),
    )
    .map((file) => [file.path, textMatches(file).length])
    .filter(([, count]) => count !== 0)
  expect(Object.fromEntries(found)).toEqual(Object.assign({}, ...Object.values(allowed)))
})

test.each([
  "messageOf(error).includes('member update')",
  '/expected (\\d+)$/.exec(error.message)',
  "this.message.startsWith('the settings would not')",
  "error?.message !== 'no leader'",
  "String(error).toLowerCase().endsWith('not found')",
  'const pattern = /^use (.*)/; const text = error.message; text.match(pattern)',
  "switch (message) { case 'no leader': }",
])('reports %s', (text) => expect(textMatches({ path: 'a.ts', text })).toEqual([1]))

test.each([
  "message.split('\\n')",
  "message.type === 'append-request'",
  "reason === 'too-many-requests'",
  'error.message !== previous.message',
  'error.message.includes(cause.message)',
  "line.startsWith('public key')",
])('accepts %s', (text) => expect(textMatches({ path: 'a.ts', text })).toEqual([]))
