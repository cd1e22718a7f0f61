import { afterAll, beforeAll, expect, test } from 'vitest'
import { type HttpMember, serveHttp } from './http-member.js'

let server: HttpMember

beforeAll(async () => {
  server = await serveHttp()
})

afterAll(() => server[Symbol.asyncDispose]())

test('the web UI allows only its own scripts and cannot be framed', async () => {
  const { status, headers } = await server.get('/')
  expect([status, headers['content-type']]).toEqual([200, 'text/html; charset=utf-8'])
  const policy = String(headers['content-security-policy']).split('; ')
  expect(policy).toContain("default-src 'none'")
  expect(policy).toContain("script-src 'self'")
  expect(policy).toContain("frame-ancestors 'none'")
  expect(policy).toContain("require-trusted-types-for 'script'")
  expect(policy.join()).not.toMatch(/unsafe|https?:|\*/)
})

test('the HTML contains the navigation, so it renders before scripts load', async () => {
  const { text } = await server.get('/')
  const links = text.matchAll(/<a href="#\/(\w*)">/g)
  const pages = ['', 'keys', 'changes', 'leases', 'topics', 'top', 'users']
  expect([...links].map(([, name]) => name)).toEqual(pages)
})

test('all referenced assets exist and are cacheable', async () => {
  const { text } = await server.get('/')
  const names = [...text.matchAll(/(?:src|href)="\.([^"]+)"/g)].map(([, name = '']) => name)
  expect(names.length).toBeGreaterThan(2)
  for (const name of names) {
    const { status, headers } = await server.get(name)
    expect([name, status]).toEqual([name, 200])
    expect(headers['cache-control']).toMatch(/immutable/)
    expect(headers['x-content-type-options']).toBe('nosniff')
  }
})

test('an unchanged file is not sent again', async () => {
  const { headers } = await server.get('/')
  expect(headers['cache-control']).toBe('no-cache')
  const again = await server.get('/', { 'if-none-match': String(headers.etag) })
  expect([again.status, again.text]).toEqual([304, ''])
})

test('the first view transfers less than 100 KB', async () => {
  const zipped = { 'accept-encoding': 'gzip' }
  const page = await server.get('/')
  const names = [...page.text.matchAll(/(?:src|href)="\.([^"]+)"/g)].map(([, name = '']) => name)
  const answers = await Promise.all(names.map((name) => server.get(name, zipped)))
  expect(answers.map(({ headers }) => headers['content-encoding'])).toContain('gzip')
  const sizes = answers.map(({ headers }) => Number(headers['content-length']))
  expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThan(100_000)
})

test('only web UI files are served', async () => {
  for (const path of ['/ui/', '/ui/../../package.json', '/ui/%2e%2e/main.js', '/licenses.md']) {
    expect((await server.get(path)).status).toBe(404)
  }
  expect((await server.post('/', {})).status).toBe(405)
})

test.each(['--ui=false', '--enable-grpc-gateway=false'])('%s disables the web UI', async (flag) => {
  await using without = await serveHttp(flag)
  expect((await without.get('/')).status).toBe(404)
  expect((await without.get('/health')).status).toBe(200)
})
