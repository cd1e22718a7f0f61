import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { SignJWT } from 'jose'
import * as v from 'valibot'
import { expect, onTestFinished, test, vi } from 'vitest'
import { asProgram } from '../../src/base/caller.js'
import { connect, connectFrom } from '../../src/index.js'
import { runLine } from '../support/run-command.js'
import { serveMember } from '../support/served-member.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { grant, turnOnAuth } from '../support/users.js'
import { waitFor } from '../support/wait-for.js'
import { take } from './client-fixture.js'

const issuer = 'https://ci.example'
const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
/** The date stands still, so this is only how often the server looks whether a session has expired. */
const lifetimeMs = 200

async function start() {
  const warning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warning.mockRestore())
  const folder = await temporaryFolder('token-rotation')
  onTestFinished(() => folder.remove())
  const [keys, tokenFile] = [join(folder.path, 'keys.json'), join(folder.path, 'token')]
  writeFileSync(keys, JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] }))
  const flag = `--login-issuer=issuer=${issuer},audience=shop,jwks-file=${keys}`
  const { member, url } = await serveMember(flag, '--bcrypt-cost=4')
  onTestFinished(() => member.close())
  await turnOnAuth(member.store)
  const binding = { issuer, claims: [{ name: 'sub', value: 'job' }] }
  const user = { name: 'ci', create: true, binding, own: ['app/'] }
  await member.store.auth.changeUser(user, asProgram)
  await grant(member.store, 'user:ci', '__metastore/topics/t')
  const root = connect(url, { user: 'root', password: 'secret' })
  onTestFinished(() => root.close())
  await root.put('app/settings/a', '1')

  vi.setSystemTime(Date.now())
  onTestFinished(() => void vi.useRealTimers())
  const expire = () => void vi.setSystemTime(Date.now() + lifetimeMs)
  const renew = async (inMs = 0) => {
    const exp = (Date.now() + inMs + lifetimeMs) / 1000
    const token = new SignJWT({ iss: issuer, aud: 'shop', sub: 'job', exp })
    writeFileSync(tokenFile, await token.setProtectedHeader({ alg: 'ES256' }).sign(privateKey))
  }
  await renew()
  const env = { ETCDCTL_ENDPOINTS: url, ETCDCTL_USER: 'ci', ETCDCTL_PASSWORD_FILE: tokenFile }
  return { folder: folder.path, root, env, warning, expire, renew }
}

test.each(['in time', 'late'])('a client outlasts a token that is renewed %s', async (when) => {
  const { root, env, warning, expire, renew } = await start()
  await root.topics.create('t')
  await using producer = root.topics.producer('t')
  await using client = connectFrom(env)
  await using config = await client.config('app/settings/', v.unknown())
  await using lease = await client.lease({ ttlSeconds: 6 })
  await using lock = await client.lock('app/lock')
  await using consumer = client.topics.consumer('t', { start: 'earliest' })
  const events = take(client.watch('app/settings/'), 2)
  const record = consumer.next()
  await client.put('app/leased', '', { lease })

  if (when === 'in time') await renew(lifetimeMs)
  const interrupted = once(config, 'sync')
  expire()
  await interrupted
  await root.put('app/settings/a', '2')
  await producer.send('meanwhile')
  if (when === 'late') {
    await waitFor('a failed login', () => warning.mock.calls.length > 0)
    await expect(client.get('app/leased')).rejects.toMatchObject({ code: 'login-failed' })
    await renew()
  }
  await root.put('app/settings/a', '3')

  expect(await events).toMatchObject([{ value: '2' }, { value: '3' }])
  expect((await record).value).toMatchObject({ offset: 0, value: 'meanwhile' })
  await expect.poll(() => [config.value, config.inSync]).toEqual([{ a: 3 }, true])
  await client.put('app/leased', 'still', { lease, ifHeld: lock })
  expect(lock.lost.aborted).toBe(false)
  // Only a renewal tells the client of this.
  const lost = once(lease.lost, 'abort')
  const revoked = await runLine('user remove ci --only-leases --user root:secret', env)
  expect(revoked).toMatchObject({ code: 0 })
  await lost
  expect(lease.lost.reason.message).toContain('expired or was revoked')
  const renewals = warning.mock.calls.filter(([text]) => String(text).includes('cannot log in'))
  expect(renewals).toHaveLength(when === 'late' ? 1 : 0)
})

test("a job's own connection reports again after a late renewal", async () => {
  const { root, env, warning, expire, renew } = await start()
  await using client = connectFrom(env)
  const options = { report: 'app/instances/', rolling: { job: true, ready: () => true } }
  await using _config = await client.config('app/settings/', v.unknown(), options)
  const reports = async () =>
    (await root.list(options.report)).filter(({ key }) => !key.includes('.rollout/'))
  await expect.poll(reports).toHaveLength(1)
  expire()
  await waitFor('a failed login', () => warning.mock.calls.length > 0)
  await root.delete((await reports())[0].key)
  await renew()
  await waitFor('a new report', async () => (await reports()).length === 1)
})

test('run restarts its program for a change after its first token has expired', async () => {
  const { folder, root, env, warning, expire, renew } = await start()
  const script = `touch ${folder}/$A; test -z "$ETCDCTL_PASSWORD_FILE" || exit 9; test $A = 2 || exec sleep 60`
  const login = ['--password-file', env.ETCDCTL_PASSWORD_FILE]
  const words = 'run --prefix app/settings/ --on-change restart -- sh -c'.split(' ')
  const running = runLine([...login, ...words, script], { ...env, PATH: process.env.PATH })
  await waitFor('the program', () => existsSync(join(folder, '1')))
  expire()
  await waitFor('a failed login', () => warning.mock.calls.length > 0)
  await root.put('app/settings/a', '2')
  await renew()
  expect(await running).toMatchObject({ code: 0 })
  expect(existsSync(join(folder, '2'))).toBe(true)
})
