import type { ExplorerBug } from '../../run/exploration.js'

export const clockBugs: readonly ExplorerBug[] = []
