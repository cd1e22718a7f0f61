import { openTarget } from '../../archive/target/index.js'
import { backupFiles } from '../../archive/writer/index.js'
import type { MemberExtras } from '../../member/extras.js'

/** Opening sends no request, so an unreachable bucket does not prevent the start. */
export const backupOpener: MemberExtras['backupOpener'] = ({ configuration, environment }) => {
  const { backups, dataDirectory, walDirectory } = configuration
  const { disk, random, clock, openBackupTarget = openTarget } = environment
  const ownDirectories = [dataDirectory, walDirectory].filter((path) => path !== undefined)
  // Calls that hang outlive their attempt, so all attempts share one limit.
  const files = backupFiles(disk.fileSystem, ownDirectories)
  return async (cleanup) => {
    if (backups === undefined) return undefined
    const { directory, keyFile } = backups
    const target = await openBackupTarget(directory, {
      files,
      random,
      clock,
      keyFile,
      mustExist: true,
    })
    cleanup.defer(async () => target.close())
    return target
  }
}
