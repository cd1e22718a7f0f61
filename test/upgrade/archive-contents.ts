import { AuthService, LeaseService, TopicsService } from '../../src/wire/generated/services.js'
import type { FixtureClient } from './fixture-client.js'
import { readHistory, readRevisionInfo } from './fixture-contents.js'

/** Reads what a restore must preserve. The recorded fields must keep their form. */
export async function readArchivedContents(client: FixtureClient, revision: number) {
  await client.logIn('root')
  const { users } = await client.send(AuthService.userList)
  const { perm } = await client.send(AuthService.roleGet, { role: 'app' })
  const { grantedTtl, keys } = await client.send(LeaseService.leaseTimeToLive, {
    id: 1n,
    keys: true,
  })
  const { topics } = await client.send(TopicsService.listTopics, { linearizable: true })
  const { hash, compactRevision, events } = await readHistory(client, revision)
  return {
    history: { hash, compactRevision, events },
    revisionInfo: await readRevisionInfo(client, revision),
    users,
    permissions: perm.map(({ permType, key }) => `${permType} ${key}`),
    lease: { grantedTtl, keys: keys.map(String) },
    topics: topics.map(({ name }) => name),
  }
}
