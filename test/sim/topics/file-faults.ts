import { basename, dirname } from 'node:path'
import { segmentNamePattern } from '../../../src/consensus/wal/segment.js'
import type { DiskCopy, SimulatedDisk } from '../simulated-disk.js'
import { partitionsFolder } from './broker.js'
import type { TopicWorld } from './topic-world.js'

const logFolder = `${partitionsFolder}/log`
const recordsFolder = `${partitionsFolder}/records`
const inventory = `${partitionsFolder}.inventory`

/** One way to damage a member's partition files. */
export interface FileFault {
  readonly name: string
  /** The member's files may stay consistent, so that only another member can notice the loss. */
  readonly isRollback?: boolean
  /** Also injected while the member runs. */
  readonly isLive?: boolean
  /** The files or folders that it can damage. */
  readonly targets: (disk: SimulatedDisk) => readonly string[]
  readonly inject: (disk: SimulatedDisk, path: string, world: TopicWorld, old: DiskCopy) => void
}

const segments = (disk: SimulatedDisk) =>
  disk.filesUnder(logFolder).filter((path) => segmentNamePattern.test(basename(path)))
const recordFiles = (disk: SimulatedDisk) =>
  disk.filesUnder(recordsFolder).filter((path) => disk.file(path).size > 0)
const inventories = (disk: SimulatedDisk) => disk.filesUnder(inventory)
const recordFolders = (disk: SimulatedDisk) => [...new Set(recordFiles(disk).map(dirname))]

const erase: FileFault['inject'] = (disk, path) => disk.erase(path)
const rollBack: FileFault['inject'] = (disk, path, _world, old) => disk.restore(path, old)

/** Without its inventory, a member has no local trace of what it has lost. */
const withInventory =
  (inject: FileFault['inject']): FileFault['inject'] =>
  (disk, path, ...rest) => {
    for (const each of [path, inventory]) inject(disk, each, ...rest)
  }

const truncate: FileFault['inject'] = (disk, path, { random }) => {
  const file = disk.file(path)
  file.truncate(random.below(file.size))
}

/** Avoids the unused end of a segment. */
const flip: FileFault['inject'] = (disk, path, { random }) => {
  const file = disk.file(path)
  const used = file.read(file.size, 0).findLastIndex((byte) => byte !== 0) + 1
  file.corrupt(random.below(Math.max(used, 1)), random.below(8))
}

export const corruptRecordFile: FileFault = {
  name: 'corrupt record file',
  isLive: true,
  targets: recordFiles,
  inject: flip,
}

export const fileFaults: readonly FileFault[] = [
  { name: 'lost folder', targets: () => [partitionsFolder], inject: erase },
  { name: 'lost log', targets: () => [logFolder], inject: erase },
  { name: 'lost segment', targets: segments, inject: erase },
  { name: 'truncated segment', targets: segments, inject: truncate },
  { name: 'corrupt segment', targets: (disk) => segments(disk).slice(0, -1), inject: flip },
  {
    name: 'corrupt last segment',
    // A corrupt last write looks like a torn one.
    isRollback: true,
    targets: (disk) => segments(disk).slice(-1),
    inject: flip,
  },
  { name: 'lost records folder', targets: recordFolders, inject: erase },
  { name: 'lost record file', isLive: true, targets: recordFiles, inject: erase },
  { name: 'truncated record file', targets: recordFiles, inject: truncate },
  corruptRecordFile,
  { name: 'old folder', isRollback: true, targets: () => [partitionsFolder], inject: rollBack },
  { name: 'old log', isRollback: true, targets: () => [logFolder], inject: rollBack },
  { name: 'old records folder', targets: recordFolders, inject: rollBack },
  { name: 'lost inventory', isLive: true, targets: inventories, inject: erase },
  { name: 'corrupt inventory', targets: inventories, inject: flip },
  { name: 'old inventory', targets: inventories, inject: rollBack },
  {
    name: 'lost folder and inventory',
    targets: () => [partitionsFolder],
    inject: withInventory(erase),
  },
  {
    name: 'old folder and inventory',
    isRollback: true,
    targets: () => [partitionsFolder],
    inject: withInventory(rollBack),
  },
]

export function copyPartitionFiles(disk: SimulatedDisk): DiskCopy {
  return new Map([...disk.copy(partitionsFolder), ...disk.copy(inventory)])
}

/** Whether damage to `path` can affect the group. */
export function affects(path: string, groupId: bigint): boolean {
  if (!path.startsWith(`${recordsFolder}/`)) return true
  const folder = dirname(path) === recordsFolder ? path : dirname(path)
  return Number.parseInt(basename(folder), 16) === Number(groupId)
}
