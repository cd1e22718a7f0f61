import { ClassicLevel } from 'classic-level'
import type { WorkCounts } from '../api/http/index.js'
import { systemClock } from '../base/clock.js'
import { messageOf } from '../base/errors.js'
import type { Logger } from '../base/logger.js'
import { SystemRandom } from '../base/random.js'
import { isError } from '../base/realm.js'
import type { NodeStorage, Transport } from '../consensus/driver/index.js'
import type { ReplicatedStore } from '../store/index.js'
import { type BackupDatabase, Topics } from '../topics/controller/index.js'
import type { MemberConfiguration } from './configuration/index.js'
import type { MemberIdentity } from './data-directory/data-directory.js'
import type { PeerHost } from './peer-host.js'

export interface MemberTopicsOptions {
  readonly configuration: MemberConfiguration
  readonly identity: MemberIdentity
  readonly store: ReplicatedStore
  readonly peers: PeerHost
  /** Location of the store's log. Undefined if nothing is persisted. */
  readonly storage: NodeStorage | undefined
  readonly overrides?:
    | { readonly wrapTransport?: ((transport: Transport) => Transport) | undefined }
    | undefined
  readonly work: WorkCounts
  readonly logger: Logger
  readonly onFatal: (error: Error) => void
}

/** Election timeouts without a heartbeat before a broker is considered offline. */
const brokerElectionTimeouts = 5

/** Opens a member's topics. Partition data is stored next to the store's log. */
export function openTopics(options: MemberTopicsOptions): Topics {
  const { configuration, identity, store, peers, storage, overrides = {}, logger } = options
  const { wrapTransport = (transport) => transport } = overrides
  const network = {
    transport: (groupId: bigint) => wrapTransport(peers.transport(groupId)),
    isConnected: (memberId: bigint) => peers.isConnected(memberId),
  }
  const timeoutMs = brokerElectionTimeouts * configuration.electionTimeoutMs
  return new Topics({
    ...{ store, network, clock: systemClock, logger, counts: options.work.topics },
    brokerTimeoutSeconds: Math.ceil(timeoutMs / 1000),
    openBackup: storage && (() => openBackup(`${storage.directory}/topics-backup`)),
    openGroups: async () => {
      const { openPartitionGroups } = await import('../topics/partitions/index.js')
      return openPartitionGroups({
        ...{ memberId: identity.memberId, network, random: new SystemRandom() },
        ...{ clock: systemClock, dateMs: Date.now },
        storage: storage && {
          fileSystem: storage.fileSystem,
          directory: `${storage.directory}/partitions`,
          segmentBytes: storage.segmentBytes,
        },
        onOutOfSpace: (error) =>
          logger
            .with({ caller: 'member/open-topics.ts' })
            .error('disk full; partitions on this member reject records until it is restarted', {
              error,
            }),
        onFatal: (error) => options.onFatal(isError(error) ? error : new Error(messageOf(error))),
      })
    },
  })
}

async function openBackup(folder: string): Promise<BackupDatabase> {
  const encodings = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const
  const database = new ClassicLevel<Buffer, Buffer>(folder, encodings)
  await database.open()
  return {
    clear: () => database.clear(),
    write: (changes) =>
      database.batch(
        changes.map(({ key, value }) =>
          value === undefined ? { type: 'del', key } : { type: 'put', key, value },
        ),
      ),
    close: () => database.close(),
  }
}
