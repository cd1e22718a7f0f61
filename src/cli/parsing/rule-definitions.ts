import {
  auditReasonFlag,
  type CommandDefinition,
  clientFlags,
  dryRunFlag,
  resultJsonFlag,
} from './command-definition.js'
import { flag } from './flag.js'

const listFlags = [resultJsonFlag, ...clientFlags]
const changeFlags = [auditReasonFlag, dryRunFlag, ...listFlags]

const allFlag = flag(
  '--all',
  'Allow the prefix "/", an empty level such as shop//, or whitespace at either end',
)
const prefix = ['<prefix>', 'Key prefix, such as shop/settings/', 'not-empty'] as const

const schema = {
  name: 'schema',
  summary: 'Make the server reject invalid settings under a prefix',
  commands: [
    {
      name: 'set',
      summary: 'Store a JSON Schema that every write under a prefix must satisfy',
      details:
        'Fails, and lists the violations, if the stored settings do not match. Local files that ' +
        'the schema refers to are stored with it. Authentication requires the root role, or ' +
        'ownership of an enclosing prefix.',
      operands: [prefix, ['<file>', 'JSON Schema, as JSON or YAML', 'not-empty']],
      flags: [
        flag('--expand', 'Leave values with references to the services that expand them'),
        allFlag,
        ...changeFlags,
      ],
    },
    {
      name: 'copy',
      summary: "Store one prefix's schema for another prefix too",
      operands: [['<source>', 'Prefix that has the schema', 'not-empty'], prefix],
      flags: [allFlag, ...changeFlags],
    },
    {
      name: 'get',
      summary: "Print a prefix's schema",
      details: 'Prints the root file as JSON. --json also prints the files that it refers to.',
      operands: [prefix],
      flags: listFlags,
    },
    { name: 'list', summary: 'List the prefixes that have a schema', flags: listFlags },
    { name: 'remove', summary: "Remove a prefix's schema", operands: [prefix], flags: changeFlags },
  ],
} as const satisfies CommandDefinition

const quota = {
  name: 'quota',
  summary: 'Limit the size and the write rate of a prefix',
  commands: [
    {
      name: 'set',
      summary: "Set a prefix's quota",
      details:
        'An omitted limit is kept, and "none" removes one. Authentication requires the root role, or ' +
        'ownership of an enclosing prefix.',
      operands: [prefix],
      flags: [
        flag('--bytes <size>', 'Limit on current values and history, such as 50MB or 2GiB'),
        flag('--writes <rate>', 'Limit on writes through each member, such as 200/s'),
        flag('--force', 'Allow a prefix that does not end with "/"'),
        allFlag,
        ...changeFlags,
      ],
    },
    { name: 'list', summary: 'List the quotas and their usage', flags: listFlags },
    { name: 'remove', summary: "Remove a prefix's quota", operands: [prefix], flags: changeFlags },
  ],
} as const satisfies CommandDefinition

/** The commands that manage the rules of a prefix. */
export const ruleCommands = [schema, quota] as const
