import { type Group, standalone } from './group.js'
import type { RunTime } from './measurement.js'
import { accessGroups } from './rows/access-rows.js'
import { backupGroup } from './rows/backup-rows.js'
import { callGroups } from './rows/call-rows.js'
import { clientGroup } from './rows/client-rows.js'
import { type ClusterSizes, clusterGroups } from './rows/cluster-rows.js'
import { configGroup } from './rows/config-rows.js'
import { cpuCostGroups } from './rows/cpu-cost-rows.js'
import { dataGroups } from './rows/data-rows.js'
import { encryptionGroup } from './rows/encryption-rows.js'
import { busyMachineGroups, type EverydaySizes, everydayGroups } from './rows/everyday-rows.js'
import { goClientGroups } from './rows/go-client-rows.js'
import { growthGroup } from './rows/growth-rows.js'
import { ioThreadGroup } from './rows/io-thread-rows.js'
import { migrationGroup } from './rows/migration-rows.js'
import { neighbourSteps } from './rows/neighbour-rows.js'
import { quietGroups } from './rows/quiet-rows.js'
import { recordBackupGroups } from './rows/record-backup-rows.js'
import { requestCostGroup } from './rows/request-cost-rows.js'
import { ruleGroup } from './rows/rule-rows.js'
import { topicGroup } from './rows/topic-rows.js'

/** One table of the results. */
export interface Section {
  readonly name: string
  readonly groups: readonly Group[]
}

/** Returns all benchmarks, in the order in which they run. Row names are unique across sections. */
export function allSections(
  sizes: ClusterSizes & { readonly everyday: Omit<EverydaySizes, 'agingWrites'> },
  time: RunTime,
): readonly Section[] {
  const { keys, agingWrites } = sizes
  const everyday = { ...sizes.everyday, agingWrites }
  const largeStores = [
    { name: `data set of ${keys.toLocaleString('en-US')} keys`, groups: dataGroups(keys) },
    { name: 'growing store', groups: [growthGroup(keys)] },
    { name: 'CPU cost', groups: [...cpuCostGroups(keys), migrationGroup(keys)] },
  ]
  return [
    { name: 'everyday load', groups: everydayGroups(everyday) },
    { name: 'busy machine', groups: busyMachineGroups(everyday) },
    { name: 'quiet cluster', groups: quietGroups(agingWrites) },
    { name: 'empty server', groups: [...callGroups(agingWrites), clientGroup, configGroup] },
    { name: 'TLS and users', groups: accessGroups },
    { name: 'prefix rules', groups: [ruleGroup] },
    { name: 'I/O threads', groups: [ioThreadGroup] },
    { name: 'noisy neighbour', groups: [standalone(neighbourSteps)] },
    ...(keys === 0 ? [] : largeStores),
    { name: 'three members', groups: clusterGroups(sizes) },
    { name: 'request cost', groups: [requestCostGroup] },
    { name: 'Go clients', groups: goClientGroups(time) },
    { name: 'topics', groups: [topicGroup] },
    { name: 'continuous backup', groups: [backupGroup(time)] },
    ...(keys === 0
      ? []
      : [
          { name: 'encrypted backup', groups: [encryptionGroup(keys, everyday)] },
          { name: 'record backup', groups: recordBackupGroups(keys) },
        ]),
  ]
}
