import { pause } from '../../../src/base/time/clock.js'
import { type ClusterOptions, StoreCluster } from '../store-cluster.js'

/** Starts one member whose steps of long work take 1 ms each, so that writes can arrive between them. */
export async function startWithTimedTurns(options: ClusterOptions): Promise<StoreCluster> {
  let turn = () => Promise.resolve()
  const cluster = await StoreCluster.start({ ...options, nextTurn: () => turn() }, 1)
  turn = () => pause(cluster.clock, 1, undefined)
  return cluster
}
