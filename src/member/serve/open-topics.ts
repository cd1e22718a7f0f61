import { messageOf } from '../../base/errors/errors.js'
import { isError } from '../../base/runtime/realm.js'
import { type RecoverySources, Topics, topicIdOf } from '../../topics/controller/index.js'
import type { PartitionGroups } from '../../topics/partitions/index.js'
import { AlarmType } from '../../wire/index.js'
import { availableMemory } from '../open/available-memory.js'
import type { OpenedData } from '../open/open-data.js'
import { heldProblems, partitionProblems, singleCopyProblems } from '../report/local-problems.js'
import { startsEmpty } from '../startup.js'

/** Election timeouts without a heartbeat before a broker is considered offline. */
const brokerElectionTimeouts = 5

/** Opens a member's topics. Partition data is stored next to the store's log. */
export function openTopics(data: OpenedData, sources: RecoverySources): Topics {
  const { clock, disk, logger } = data.environment
  const { store, peers, storage, work } = data
  const timeoutMs = brokerElectionTimeouts * data.configuration.electionTimeoutMs
  const hadTopics = store.status.isPrefixReserved
  const { commit } = store.getRaftStatus()
  const { initialMembers, memberId } = data.identity
  // A restore places replicas on every initial member, and this one has not received its share.
  const lacksRestore = () =>
    peers.directory.isRestored && initialMembers.some(({ id }) => id === memberId)
  // Entries up to the stored commit index may have created replicas in an earlier run.
  const isNew = () =>
    startsEmpty(data.start.kind)
      ? !lacksRestore()
      : !hadTopics && store.getRaftStatus().applied >= commit
  data.problems.register(() => partitionProblems(work.topics.findings()))
  data.problems.register(() => singleCopyProblems(work.topics.findings()))
  data.problems.register(() => heldProblems(work.topics.waiting()))
  return new Topics({
    store,
    network: peers,
    sources,
    clock,
    logger,
    counts: work.topics,
    heapBytes: data.environment.heapBytes,
    memoryBytes: availableMemory(data),
    maxReplicas: data.configuration.maxPartitionReplicas,
    brokerTimeoutSeconds: Math.ceil(timeoutMs / 1000),
    openBackup: storage && (() => disk.openTopicsBackup(`${storage.directory}/topics-backup`)),
    openGroups: () => openPartitions(data, isNew()),
  })
}

async function openPartitions(data: OpenedData, isNew: boolean): Promise<PartitionGroups> {
  const { environment, fatalErrors, identity, peers, storage } = data
  const { clock, random, tuning, heapBytes = Number.POSITIVE_INFINITY } = environment
  const logger = environment.logger.with({ caller: 'member/serve/open-topics.ts' })
  const { openPartitionGroups } =
    tuning?.partitions ?? (await import('../../topics/partitions/index.js'))
  const groups = await openPartitionGroups({
    memberId: identity.memberId,
    network: peers,
    random,
    clock,
    ...data.time,
    defer: clock.defer,
    storage: storage && {
      fileSystem: storage.fileSystem,
      directory: `${storage.directory}/partitions`,
      segmentBytes: storage.segmentBytes,
      isNew,
      logger,
    },
    space: data.space.log,
    unflushedBytes: data.store.budget.capacity / 4,
    producerBytes: Math.min(availableMemory(data) / 8, heapBytes / 3),
    topicIdOf,
    hasSpaceAlarm: () =>
      data.store.storageStatus().alarms.some(({ alarm }) => alarm === AlarmType.NOSPACE),
    logger,
    onFatal: (error) => fatalErrors.report(isError(error) ? error : new Error(messageOf(error))),
  })
  return tuning?.wrapPartitions?.(groups) ?? groups
}
