import { isNoSpace } from '../../../base/disk/io-errors.js'
import { LogCorruptError } from '../../../consensus/wal/recovery.js'
import {
  type OpenedSharedLog,
  SharedLog,
  type SharedLogOptions,
} from '../../../consensus/wal/shared-log.js'
import type { ReplicaDamage } from '../damage.js'
import type { Inventory } from './inventory.js'
import { lastAsideNumber, namesIn, readAsideLog, setLogAside } from './set-aside.js'

/**
 * Opens the shared log in `options.directory`, and brings the inventory in line with it. A damaged
 * log is set aside for a new one, and all its replicas are marked. `isNew` states that the member
 * has had no replicas, unless its files show otherwise.
 */
export async function openLog(
  options: SharedLogOptions & { readonly isNew?: boolean | undefined },
  inventory: Inventory,
): Promise<OpenedSharedLog> {
  const { fileSystem, directory, isNew = false } = options
  const names = await namesIn(fileSystem, directory)
  const lastAside = lastAsideNumber(names)
  if (!inventory.wasFound) {
    const hasLog = names.some((name) => name.endsWith('.log'))
    inventory.update({ isIncomplete: lastAside > 0 || (!hasLog && !isNew) })
    // Otherwise a crash could leave a new log that looks complete, because it has no inventory.
    if (!hasLog) await inventory.save()
  }
  const open = async () => {
    const { settingAside } = inventory.state
    if (settingAside > 0) {
      await setLogAside(fileSystem, directory, settingAside)
      const groups = await readAsideLog(fileSystem, directory, settingAside)
      markUnlisted(inventory, groups.keys(), directory, settingAside)
      inventory.update({ settingAside: 0, log: undefined })
      await inventory.save()
    }
    return SharedLog.open({ ...options, known: inventory.state.log })
  }
  const opened = await open().catch(async (error: unknown) => {
    if (!(error instanceof LogCorruptError)) throw error
    markAll(inventory, { file: error.file, reason: error.reason }, lastAside + 1)
    await inventory.save()
    return open()
  })
  compare(inventory, opened, directory)
  inventory.update({ log: opened.log.extent })
  try {
    await inventory.save()
  } catch (error) {
    // A full disk must not prevent the removal of replicas. Later writes save the inventory.
    if (isNoSpace(error)) return opened
    await opened.log.close()
    throw error
  }
  return opened
}

function markAll(inventory: Inventory, damage: ReplicaDamage, asideLog: number): void {
  for (const id of inventory.replicas.keys()) {
    const mark = inventory.markOf(id)
    inventory.set(id, { damage: mark?.damage ?? damage, asideLog: mark?.asideLog || asideLog })
  }
  const isIncomplete = inventory.state.isIncomplete || !inventory.wasFound
  inventory.update({ settingAside: asideLog, isIncomplete })
}

/** An old copy of the inventory lacks the replicas that were created since. */
function markUnlisted(
  inventory: Inventory,
  ids: Iterable<bigint>,
  file: string,
  asideLog: number,
): void {
  const damage = { file, reason: 'the log is damaged or does not match the inventory' }
  for (const id of ids) if (!inventory.replicas.has(id)) inventory.set(id, { damage, asideLog })
}

/** The log is written first when a replica is created or removed, so it may be ahead. */
function compare(inventory: Inventory, { groups, removed }: OpenedSharedLog, file: string): void {
  const mark = (id: bigint, reason: string) => {
    inventory.set(id, { damage: { file, reason }, asideLog: 0 })
  }
  for (const [id, listing] of inventory.replicas) {
    if (groups.has(id) || listing !== 'intact') continue
    if (removed.has(id)) inventory.set(id, undefined)
    else mark(id, 'the replica is missing from the log')
  }
  for (const [id, { checkpoint, entries, hardState }] of groups) {
    if (inventory.markOf(id) !== undefined) continue
    const lastIndex = entries.at(-1)?.index ?? checkpoint.snapshot.index
    if (hardState.commit > lastIndex) mark(id, 'committed entries are missing from the log')
    else inventory.set(id, 'intact')
  }
}
