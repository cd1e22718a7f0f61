import { onTestFinished, vi } from 'vitest'
import { compressInline } from '../../../src/archive/format/index.js'
import { generateBackupKey } from '../../../src/archive/target/index.js'
import { put } from '../scenarios/requests.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'

export const keyFile = '/keys/backup.key'
export const [oldKey, newKey] = [await generateBackupKey(), await generateBackupKey()]
export const settleMs = 8000

/** A cluster with one backed-up key, whose members have {@link oldKey}. */
export async function encryptedCluster(names: string, ...flags: string[]) {
  // Simulated time would not wait for Web Crypto's threads. Without it, age uses JavaScript.
  const unsupported = vi
    .spyOn(crypto.subtle, 'importKey')
    .mockRejectedValue(new DOMException('simulated', 'NotSupportedError'))
  onTestFinished(() => unsupported.mockRestore())
  const cluster = new SimulatedCluster({
    names: [...names],
    flags: [
      '--engine=memory',
      `--backup-directory=${bucketUrl}`,
      `--backup-key-file=${keyFile}`,
      ...flags,
    ],
    tuning: { archive: { compress: compressInline } },
  })
  /** Without keys, the file is missing. */
  const giveKeys = (members: string, ...keys: string[]) => {
    const files = new Map<string, Buffer | 'directory'>([['/keys', 'directory']])
    if (keys.length > 0) files.set(keyFile, Buffer.from(keys.join('')))
    for (const name of members) cluster.machine(name).disk.restore('/keys', files)
  }
  const problemsOf = (name: string) =>
    cluster.machine(name).port.services.statuses.own().problems.findings
  const restart = async (name: string, ...more: string[]) => {
    await cluster.stop(name)
    await cluster.start(name, more)
    await cluster.advance(settleMs)
  }
  giveKeys(names, oldKey)
  for (const name of names) cluster.launch(name)
  await put(cluster, await cluster.converged(), 'key', 'saved')
  await cluster.advance(settleMs)
  return { cluster, giveKeys, problemsOf, restart }
}
