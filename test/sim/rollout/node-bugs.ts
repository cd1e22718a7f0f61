import { vi } from 'vitest'
import { CrashNote } from '../../../src/client/config/crash-note.js'
import * as options from '../../../src/client/config/rolling-options.js'
import type { ExplorerBug } from '../run/exploration.js'

export const nodeBugs: readonly ExplorerBug[] = [
  {
    name: 'client.config gives a change to all instances at once',
    steps: '4 ready node: set a crash',
    violation: 'rule 1, too many instances are down at once',
    inject: () => vi.spyOn(options, 'rollingOptionsOf').mockReturnValue(undefined),
  },
  {
    name: 'a Node service that crashes leaves no note',
    steps: '4 ready node: set a soon',
    violation: 'rule 10, a crash of a Node service is repeated',
    inject: () => vi.spyOn(CrashNote.prototype, 'leave').mockReturnValue(),
  },
]
