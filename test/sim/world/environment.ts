import { asArchive, isS3Url, openTarget } from '../../../src/archive/target/index.js'
import type { Logger } from '../../../src/base/logging/logger.js'
import type { Random } from '../../../src/base/random.js'
import { extras, preloadExtras } from '../../../src/extras/index.js'
import type { MemberDisk } from '../../../src/member/data-directory/member-disk.js'
import type { MemberClock, MemberNetwork } from '../../../src/member/environment.js'
import { loadEtcdReaders } from '../../../src/member/etcd/load-readers.js'
import type { FullEnvironment } from '../../../src/member/extras.js'
import { PeerClusterRequest } from '../../../src/wire/index.js'
import type { SimulatedClock } from '../simulated-clock.js'
import type { SimulatedBucket } from './bucket.js'
import { ClientPort } from './client-port.js'
import { FaultyReadEngine } from './faulty-reads.js'
import type { MachineDisk } from './machine-disk.js'
import type { SimulatedNetwork } from './network.js'
import { SimulatedPeers } from './peers.js'
import type { SimulatedProcess } from './process.js'

// Loading them on first use would take real time.
await loadEtcdReaders()
await preloadExtras()

/** The wall time at which every simulation starts. */
export const startDateMs = Date.UTC(2030, 0, 1)

/** What all machines of a simulation share. */
export interface World {
  readonly clock: SimulatedClock
  readonly random: Random
  readonly network: SimulatedNetwork
  /** Where backups to an S3 URL go. */
  readonly bucket?: SimulatedBucket
  /** The URLs that lead elsewhere. */
  readonly otherBuckets?: ReadonlyMap<string, SimulatedBucket>
}

export interface EnvironmentOptions {
  /** The machine's host name. */
  readonly name: string
  readonly process: SimulatedProcess
  readonly disk: MachineDisk
  readonly logger: Logger
  readonly onPeers: (peers: SimulatedPeers) => void
  readonly onPort: (port: ClientPort) => void
  /** Returns how far the wall clock is ahead of the true time. */
  readonly dateOffsetMs?: (() => number) | undefined
  /** Replaces the process's `nextTurn`. */
  readonly nextTurn?: (() => Promise<void>) | undefined
}

/** The clock, disk, network and randomness of one simulated process. */
export function simulatedEnvironment(
  world: World,
  options: EnvironmentOptions,
): Pick<
  FullEnvironment,
  'clock' | 'disk' | 'network' | 'random' | 'logger' | 'openBackupTarget' | 'extras'
> {
  return {
    clock: memberClock(world, options),
    disk: memberDisk(world, options),
    network: memberNetwork(world, options),
    random: world.random,
    logger: options.logger,
    extras,
    openBackupTarget: async (location, directory) => {
      const other = world.otherBuckets?.get(location)
      const bucket = other ?? world.bucket
      if (!isS3Url(location)) return openTarget(location, directory)
      if (bucket === undefined) throw new Error('this simulation has no bucket')
      const raw = bucket.connect(options.name, options.process)
      const locate = (name = '') => (name === '' ? location : `${location}/${name}`)
      return asArchive(other ? { ...raw, locate } : raw, directory ?? {})
    },
  }
}

function memberClock({ clock }: World, options: EnvironmentOptions): MemberClock {
  const { process, nextTurn, dateOffsetMs } = options
  return {
    nowMs: () => process.nowMs(),
    schedule: (delayMs, callback) => process.schedule(delayMs, callback),
    dateMs: () => startDateMs + Math.floor(clock.nowMs() + (dateOffsetMs?.() ?? 0)),
    defer: process.defer,
    nextTurn: nextTurn ?? process.nextTurn,
  }
}

function memberDisk({ random }: World, { disk, process }: EnvironmentOptions): MemberDisk {
  const done = async () => {}
  return {
    fileSystem: disk,
    checkWritable: done,
    readKeyFile: async (path) => {
      const file = await disk.open(path, 'read')
      return file.read(await file.size(), 0).finally(() => file.close())
    },
    // A machine runs one process at a time.
    lock: async () => ({ isFragile: false, extendTo: async () => true, close: done }),
    lockFile: async () => ({ close: done }),
    modifiedMs: async (path) => disk.file(path).modifiedMs,
    setModifiedMs: async (path, dateMs) => {
      disk.file(path).modifiedMs = dateMs
    },
    openEngine: async ({ folder }) => {
      const rows = await disk.openEngine(folder)
      const engine = new FaultyReadEngine(rows, process, random, process.nextTurn)
      engine.fault = () => disk.readFault
      return engine
    },
    openTopicsBackup: async () => ({ clear: done, write: done, close: done }),
  }
}

function memberNetwork({ network }: World, options: EnvironmentOptions): MemberNetwork {
  const { name, process } = options
  return {
    checkAddresses: async () => {},
    lookUp: async () => [],
    openTls: () => Promise.reject(new Error('the simulator does not support TLS')),
    openResolver: () => {
      throw new Error('the simulator does not support DNS')
    },
    openPeers: (peerOptions) => {
      const peers = new SimulatedPeers(network, name, process, peerOptions)
      options.onPeers(peers)
      return peers
    },
    openDescriber: (url) => ({
      describe: (request) =>
        network.describeCluster(name, process, url, PeerClusterRequest.create(request)),
      close: () => {},
      [Symbol.dispose]: () => {},
    }),
    listenForClients: async (services) => {
      const port = new ClientPort(process, `http://${name}:2379`, services)
      options.onPort(port)
      return port
    },
  }
}
