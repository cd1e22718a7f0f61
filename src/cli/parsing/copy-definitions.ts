import {
  type CommandDefinition,
  clientFlags,
  dryRunFlag,
  maskSecretsFlag,
  reasonFlag,
  showSecretsFlag,
} from './command-definition.js'
import { flag } from './flag.js'
import { exactFlag, resultFlag, selectionFlags, yesFlag } from './history-definitions.js'

const operands = [
  ['<source>', 'Source prefix or key', 'not-empty'],
  ['<destination>', 'Destination prefix or key', 'not-empty'],
] as const

const details =
  'Prints the changes and asks before making them, in one new revision. Skips keys that are ' +
  'attached to leases, and fails if keys change after the preview.'

const sharedFlags = [
  exactFlag,
  yesFlag,
  dryRunFlag,
  showSecretsFlag,
  maskSecretsFlag,
  resultFlag,
  reasonFlag,
  ...clientFlags,
] as const

/** The commands that copy and rename keys within a cluster. */
export const copyCommands = [
  {
    name: 'cp',
    summary: 'Copy a prefix or a key',
    details,
    operands,
    flags: [
      ...selectionFlags,
      flag('--prune', 'Delete the selected keys of the destination that the source lacks'),
      flag('--force', 'With --prune, allow deleting most of those keys'),
      ...sharedFlags,
    ],
  },
  {
    name: 'mv',
    summary: 'Rename a prefix or a key',
    details,
    operands,
    flags: [...selectionFlags, flag('--force', 'Overwrite existing keys'), ...sharedFlags],
  },
] as const satisfies readonly CommandDefinition[]
