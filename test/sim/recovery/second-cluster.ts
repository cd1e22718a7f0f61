// A second cluster, with other keys, that is recovered from production's backup. It checks rules 8 and 10.

import { generateBackupKey } from '../../../src/archive/target/index.js'
import type { RecoveryRequest } from '../../../src/extras/recovery/recover/recover.js'
import { bucketUrl } from '../world/bucket.js'
import { clusterFlags } from '../world/machine.js'
import type { Oracle } from './oracle.js'
import type { Site } from './site.js'

interface Stage {
  readonly site: Site
  readonly oracle: Oracle
}

const [otherKey, retiredKey] = [await generateBackupKey(), await generateBackupKey()]
const [ownKeyFile, sourceKeyFile] = ['/second/own.key', '/second/source.key']

/** The second cluster has no backup. */
export function rehearse(stage: Stage): Promise<void> {
  return recoverSecond(stage, () => [])
}

/** It has an encrypted backup of its own. For an odd count, the operator gives `recover` the wrong key for that. */
export function rebuild(stage: Stage, count: string): Promise<void> {
  const isMistaken = Number(count) % 2 === 1
  const flagsOf = (isStart: boolean) => [
    '--backup-directory=/second/backup',
    `--backup-key-file=${isMistaken && !isStart ? sourceKeyFile : ownKeyFile}`,
  ]
  return recoverSecond(stage, flagsOf, { startKeyFile: ownKeyFile })
}

async function recoverSecond(
  { site, oracle }: Stage,
  backupFlags: (isStart: boolean) => string[],
  request: RecoveryRequest = {},
): Promise<void> {
  const machine = site.addMachine('trial')
  const files = new Map<string, Buffer | 'directory'>([
    ['/second', 'directory'],
    ['/second/backup', 'directory'],
    [ownKeyFile, Buffer.from(otherKey)],
    [sourceKeyFile, Buffer.from(retiredKey + site.backup.keys.join(''))],
  ])
  machine.disk.restore('/second', files)
  const { bucket } = site.cluster
  bucket.onChangeRequest = (host, change, name) => {
    if (host === machine.name) oracle.report(8, 'a reader changes the backup', `${change} ${name}`)
  }
  const flags = [...clusterFlags(machine.name, [machine.name]), ...site.commonFlags]
  const from = { url: bucketUrl, keyFile: site.has('keys') ? sourceKeyFile : undefined }
  const { isDone, start, plan, error } = await site.complete(
    site.recoverOn(machine, [...flags, ...backupFlags(false)], { ...request, from }),
  )
  const isReady = isDone && start.obstacle === undefined
  if (isReady) machine.start([...flags, ...backupFlags(true)])
  await site.wait(10_000, () => !machine.process || !!machine.member)
  const reason = machine.failure ?? error ?? start?.obstacle ?? plan.reason
  site.note(`  the second cluster ${machine.member ? 'serves' : `fails: ${reason}`}`)
  if (isReady && !machine.member)
    oracle.report(10, 'a member that is ready does not start', `${machine.failure ?? 'it waits'}`)
  machine.kill()
}
