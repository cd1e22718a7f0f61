import type { ExplorerBug } from '../../run/exploration.js'
import type { StartProgram } from './program.js'

export const startLockHolder: StartProgram = async () => undefined

export const lockBugs: readonly ExplorerBug[] = []
