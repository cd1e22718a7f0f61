import { resolve } from 'node:path'
import { expect, test } from 'vitest'
import { fromFile, invoke, rejection } from './invoke.js'

const a = 'issuer=https://a.example,audience=shop,jwks-file=keys.json'
const b = 'issuer=b,audience=shop,jwks-url=https://b.example/keys?p=1,ca-file=ca.crt'

test.each([
  { words: ['--login-issuer', a, '--login-issuer', b] },
  { environment: { ETCD_LOGIN_ISSUER: `${a},${b}` } },
  { words: fromFile, file: `login-issuer:\n  - ${a}\n  - ${b}` },
  { words: fromFile, file: `paths-relative-to-file: true\nlogin-issuer: ${a}, ${b}` },
])('%j configures two issuers', (given) => {
  const source = { url: 'https://b.example/keys?p=1', caPath: resolve('ca.crt') }
  const loginIssuers = [
    { issuer: 'https://a.example', audience: 'shop', source: { path: resolve('keys.json') } },
    { issuer: 'b', audience: 'shop', source },
  ]
  expect(invoke(given)).toMatchObject({ configuration: { loginIssuers } })
})

const withUrl = (url: string) => `issuer=a,audience=shop,jwks-url=${url}`

test.each(['localhost', '127.0.0.2:80', '[::1]'])('http is accepted for %s', (host) => {
  expect(invoke({ words: ['--login-issuer', withUrl(`http://${host}/`)] }).kind).toBe('serve')
})

test.each([
  ['issuer=a,jwks-file=k', 'must have an audience'],
  ['issuer=a,audience=,jwks-file=k', 'name=value'],
  [`${a},secret=hunter2`, 'name=value'],
  [`${a},audience=other`, 'must not repeat audience'],
  [`${a},${a}`, 'must not repeat an issuer'],
  [`audience=shop,${a}`, 'must begin with issuer='],
  ['issuer=a,audience=shop', 'either jwks-file or jwks-url'],
  [`${a},jwks-url=https://a.example`, 'either jwks-file or jwks-url'],
  [`${a},ca-file=ca.crt`, 'to use ca-file'],
  [withUrl('keys.json'), 'must have an https jwks-url'],
  [withUrl('http://a.example'), 'must have an https jwks-url'],
  [withUrl('http://127.0.0.1.example'), 'must have an https jwks-url'],
  [withUrl('https://ann:hunter2@a.example'), 'must not have a user or password'],
])('%s is rejected', (text, problem) => {
  const message = rejection({ words: ['--login-issuer', text] })
  expect(message).toContain(problem)
  expect(message).not.toContain('hunter2')
})
