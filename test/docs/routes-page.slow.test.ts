import { once } from 'node:events'
import { request } from 'node:http'
import { expect, test } from 'vitest'
import { routesPage, routesPagePath } from '../../scripts/generate/routes-page.js'
import { methodRows } from '../../src/wire/methods.js'
import { serveHttp } from '../api/http/http-member.js'
import { read } from './pages.js'

const rows = [...read(routesPagePath).matchAll(/^\| (`.+?) \| (\w+) \|.*\| (.+) \|$/gm)].flatMap(
  ([, routes, rpc, callers]) =>
    routes.split(', ').map((route) => ({ route: route.slice(1, -1), rpc, callers })),
)

/** Unknown fields are ignored, so these make a valid request for most routes. */
const fields = { key: 'a', name: 'a', topic: 'a', role: 'a', text: 'a', password: 'a', TTL: 600 }
const leader = { name: 'a', key: 'a/1', rev: 1, lease: 1 }
const otherFields = {
  Txn: { compare: [{ key: 'a' }] },
  Watch: { create_request: { key: 'a' } },
  Proclaim: { leader },
  Resign: { leader },
  Info: { keys: ['a'] },
  Resolve: { time_ms: 1 },
  Diff: { from_revision: 1 },
  Revision: { revision: 2 },
  Rollback: { target_revision: 1 },
  Import: { changes: [{ key: 'a' }] },
  Check: { changes: [{ key: 'a' }] },
  CreateTopic: { partitions: 1, replication_factor: 1 },
  Wait: { partitions: [{ topic: 'a' }] },
}

/** Returns only the first chunk of the response, because a stream may stay open. */
async function post(port: number, route: string, body: object, headers = {}): Promise<string> {
  const path = `${route}?utf8=1`
  const sent = request({ host: '127.0.0.1', port, agent: false, method: 'POST', path, headers })
  const [response] = await once(sent.end(JSON.stringify(body)), 'response')
  for await (const chunk of response) return String(chunk)
  return ''
}

test('the route page is up to date (run `npm run generate`), and omits no route', () => {
  expect(read(routesPagePath)).toBe(routesPage())
  const routed = [...methodRows.values()].flatMap(({ routes }) =>
    routes.map((each) => `/v3/${each}`),
  )
  expect(rows.map(({ route }) => route).sort()).toEqual(routed.sort())
})

test('a member serves each route, and demands a login or a permission where the page says so', async () => {
  await using member = await serveHttp('--bcrypt-cost', '4', '--auth-token-ttl', '3600')
  const { port } = member
  for (const name of ['root', 'ann']) await post(port, '/v3/auth/user/add', { name, password: 'p' })
  await post(port, '/v3/auth/user/grant', { user: 'root', role: 'root' })
  await post(port, '/v3/kv/put', { key: 'a' })
  await post(port, '/v3/auth/enable', {})
  const { token } = JSON.parse(
    await post(port, '/v3/auth/authenticate', { name: 'ann', password: 'p' }),
  )
  const notFound = await post(port, '/v3/kv/missing', {})
  const denial = /user name is empty|permission denied/

  // A logout revokes the token, so it goes last.
  const rank = ({ rpc }) => Number(rpc === 'LogOut')
  for (const { route, rpc, callers } of rows.toSorted((one, other) => rank(one) - rank(other))) {
    const body = { ...fields, ...otherFields[rpc] }
    const anonymous = await post(port, route, body)
    const asUser = await post(port, route, body, { authorization: token })
    expect.soft(asUser, route).not.toBe(notFound)
    expect.soft(denial.test(anonymous), `${route}: ${anonymous}`).toBe(callers !== 'Anyone')
    expect.soft(denial.test(asUser), `${route}: ${asUser}`).toBe(!callers.startsWith('Any'))
  }
})
