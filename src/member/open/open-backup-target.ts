import { openTarget, type Target, type TargetFiles } from '../../archive/target/index.js'
import type { Startup } from '../startup.js'

/** Sends no request, so an unreachable bucket does not prevent the start. */
export async function openBackupTarget(
  startup: Pick<Startup, 'configuration' | 'environment' | 'cleanup'>,
  files: TargetFiles,
): Promise<Target | undefined> {
  const { configuration, environment, cleanup } = startup
  const { backups } = configuration
  if (backups === undefined) return undefined
  const open = environment.openBackupTarget ?? openTarget
  const { directory, keyFile } = backups
  const { random, clock } = environment
  const target = await open(directory, { files, random, clock, keyFile })
  cleanup.defer(async () => target.close())
  return target
}
