import type { ExplorerBug } from '../../run/exploration.js'
import type { StartProgram } from './program.js'

export const startConsumer: StartProgram = async () => undefined

export const consumerBugs: readonly ExplorerBug[] = []
