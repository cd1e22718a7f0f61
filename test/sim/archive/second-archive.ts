import type { SimulatedCluster } from '../simulated-cluster.js'
import { swapObjects } from '../world/bucket.js'

/**
 * Lets another cluster begin its backup in the target of the sole member `a`, whose timeline stays current.
 * It begins an archive only if it sees no other, as when both start at the same time.
 */
export async function startUnseen(cluster: SimulatedCluster, start: () => void): Promise<void> {
  await cluster.stop('a')
  const hidden = swapObjects(cluster.bucket, [])
  start()
  await cluster.advance(3000)
  for (const [name, bytes] of hidden) cluster.bucket.objects.set(name, bytes)
  await cluster.start('a')
}
