import { expect } from 'vitest'
import { anonymous } from '../../../src/base/caller.js'
import { type ChangeAuth, UserAddOptions } from '../../../src/wire/index.js'
import { put } from '../scenarios/requests.js'
import { backupFlags, Site, settleMs } from './site.js'

/** The last revision before authentication was enabled. */
export const beforeAuth = { to: { kind: 'revision', revision: 3 } } as const

/** Member c stops while authentication is off and `former` exists. Then all are killed. */
export async function securedSite(flags: readonly string[] = []): Promise<Site> {
  const site = await Site.start([...backupFlags, ...flags])
  const { cluster } = site
  const change = (request: Partial<ChangeAuth>) =>
    cluster.complete(cluster.store('a').auth.change(request))
  const options = UserAddOptions.create({ noPassword: true })
  const add = (name: string) =>
    change({ userAdd: { name, password: '', hashedPassword: '', options } })
  await add('former')
  await put(cluster, 'a', 'key', 'wanted')
  await cluster.advance(2000)
  await cluster.stop('c')
  await cluster.converged()
  await put(cluster, 'a', 'key', 'mistake')
  for (const name of ['root', 'passing']) await add(name)
  await change({ userGrantRole: { user: 'root', role: 'root' } })
  for (const name of ['former', 'passing']) await change({ userDelete: { name } })
  await change({ enable: {} })
  await cluster.advance(settleMs)
  site.killAll()
  return site
}

export async function expectSecured({ cluster }: Site, name: string): Promise<void> {
  const store = cluster.store(name)
  await expect(
    cluster.complete(store.range({ key: Buffer.from('key') }, { caller: anonymous })),
  ).rejects.toMatchObject({ code: 'user-name-empty' })
  expect((await cluster.complete(store.auth.users())).users).toEqual(['root'])
  for (const user of ['former', 'passing'])
    expect(store.auth.checkUserName(user).wasRemoved, user).toBe(true)
}
