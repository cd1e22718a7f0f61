import { AdminService, KvService } from '../../src/wire/generated/services.js'
import { GetClusterStatusRequest, RangeRequest } from '../../src/wire/index.js'
import { RawClient } from './raw-client.js'
import { waitFor } from './wait-for.js'

export async function currentRevision(client: RawClient): Promise<number> {
  const range = RangeRequest.create({ key: Buffer.of(0), countOnly: true })
  return (await client.call(KvService.range, range)).header?.revision ?? 0
}

/** Waits until the cluster's current revision is in its archive, and returns that revision. */
export async function archivedThrough(endpoint: string): Promise<number> {
  const client = new RawClient(endpoint)
  try {
    return await untilArchived(client)
  } finally {
    client.close()
  }
}

/** Like {@link archivedThrough}, with a client that may have logged in. */
export async function untilArchived(client: RawClient): Promise<number> {
  const revision = await currentRevision(client)
  await waitFor(`revision ${revision} is archived`, async () => {
    const request = GetClusterStatusRequest.create()
    const { members } = await client.call(AdminService.getClusterStatus, request)
    return members.some(({ archive }) => (archive?.archivedRevision ?? 0) >= revision)
  })
  return revision
}
