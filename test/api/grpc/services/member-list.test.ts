import { describe, expect, test } from 'vitest'
import { connect } from '../../../../src/client.js'
import { remedyIn } from '../../../remedies/printed.js'
import { type HttpMember, serveHttp } from '../../http/http-member.js'

const flag = '--anonymous-client-urls'
const outdatedToken = 'fromEtcd.1'

async function call(served: HttpMember, route: string, body = {}, headers = {}) {
  return JSON.parse((await served.post(`/v3/${route}`, body, headers)).text)
}

const list = (served: HttpMember, headers = {}) => call(served, 'cluster/member/list', {}, headers)
const hints = ({ lines }: HttpMember) => lines.filter(({ message }) => message.includes(flag))
const urlsOnly = ({ url }: HttpMember) => ({ header: {}, members: [{ clientURLs: [url] }] })
const wholeList = { members: [{ name: 'default', ID: expect.any(String) }] }

async function serveWithAuth(...flags: string[]) {
  const served = await serveHttp('--bcrypt-cost=4', ...flags)
  await call(served, 'auth/user/add', { name: 'root', password: 'secret' })
  await call(served, 'auth/user/grant', { user: 'root', role: 'root' })
  await call(served, 'auth/enable')
  return served
}

test('the member list needs a login by default, and one log line names the remedy', async () => {
  await using served = await serveWithAuth()
  expect(await list(served)).toMatchObject({ message: 'etcdserver: user name is empty' })
  expect(await list(served, { authorization: outdatedToken })).toMatchObject({ code: 16 })
  expect(hints(served)).toHaveLength(1)
  const remedy = remedyIn(hints(served)[0].message, 'open-member-list')
  await using opened = await serveWithAuth(...remedy.flag(flag))
  expect(await list(opened)).toEqual(urlsOnly(opened))
  expect(hints(opened)).toEqual([])
})

describe(flag, () => {
  test('gives only the client URLs without a valid login', async () => {
    await using served = await serveWithAuth(flag)
    expect(await list(served, { authorization: outdatedToken })).toEqual(urlsOnly(served))
    expect(await call(served, 'cluster/member/list', { linearizable: true })).toEqual(
      urlsOnly(served),
    )
    for (const route of [
      'kv/range',
      'maintenance/status',
      'metastore/cluster/status',
      'cluster/member/remove',
    ]) {
      expect(await call(served, route, { key: 'aw==' }), route).toMatchObject({
        message: 'etcdserver: user name is empty',
      })
    }
  })

  test('changes nothing for a user, or while authentication is off', async () => {
    await using served = await serveWithAuth(flag)
    const { token } = await call(served, 'auth/authenticate', { name: 'root', password: 'secret' })
    expect(await list(served, { authorization: token })).toMatchObject(wholeList)
    await call(served, 'auth/disable', {}, { authorization: token })
    expect(await list(served)).toMatchObject(wholeList)
  })

  test.each([true, false])(
    '(%s) does not concern clients that need the whole list',
    async (isSet) => {
      await using served = await serveWithAuth(`${flag}=${isSet}`)
      expect(await list(served, { 'grpc-metadata-token': outdatedToken })).toMatchObject({
        code: 16,
      })
      await using client = connect(served.url)
      await expect(client.status()).rejects.toMatchObject({ code: 'user-name-empty' })
      expect(hints(served)).toEqual([])
    },
  )
})
