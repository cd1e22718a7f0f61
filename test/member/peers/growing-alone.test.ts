import { once } from 'node:events'
import { createServer } from 'node:net'
import { expect, test } from 'vitest'
import { ClusterService } from '../../../src/wire/generated/services.js'
import { MemberAddRequest } from '../../../src/wire/index.js'
import { createMetastore } from '../../support/embedded-server.js'
import { RawClient } from '../../support/raw-client.js'

test('a single member that cannot listen for peers explains the fix when a member is added', async () => {
  const taken = createServer().listen(2380, 'localhost')
  // It may be in use already.
  await Promise.race([once(taken, 'listening'), once(taken, 'error')])
  const server = await createMetastore()
  const client = new RawClient(server.endpoints[0] ?? '')
  try {
    const request = MemberAddRequest.create({ peerUrls: ['http://127.0.0.1:1'] })
    const answer = await client.unary(ClusterService.memberAdd, request)
    expect(answer).toMatchObject({
      failure: {
        message: expect.stringMatching(
          /2380.* in use.*restart this member with --listen-peer-urls$/,
        ),
      },
    })
    const { members } = await client.call(ClusterService.memberList, { linearizable: true })
    expect(members).toHaveLength(1)
  } finally {
    client.close()
    await server.close()
    taken.close()
  }
})
