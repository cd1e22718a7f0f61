import {
  type CommandDefinition,
  clientFlags,
  dryRunFlag,
  type Operand,
  resultJsonFlag,
} from './command-definition.js'
import { flag } from './flag.js'

const topicName: Operand = ['<name>', 'Topic name', 'not-empty']
const topicFlags = {
  partitions: flag('--partitions <number>', 'Total number of partitions (default for create: 1)'),
  replicas: flag(
    '--replicas <number>',
    'Copies of each partition (default for create: one per voter, up to 3)',
  ),
  dryRun: flag('--dry-run', 'Validate the request without creating the topic'),
  partition: flag('--partition <number>', 'Partition index (default: 0)'),
  readPartition: flag('--partition <number>', 'Partition index (default: all partitions)'),
  lostPartition: flag('--partition <number>', 'Index of the lost partition (required)'),
  from: flag('--from <offset>', 'First offset to read in each partition (default: the oldest)'),
  follow: flag('--follow', 'Keep printing new records until interrupted'),
  cancel: flag('--cancel', 'Cancel the reassignment (omit the brokers)'),
}

const commonFlags = [resultJsonFlag, ...clientFlags]

const topicDefaults = { operands: [topicName], flags: commonFlags }

export const topicCommands = [
  {
    ...topicDefaults,
    name: 'create',
    summary: 'Create a topic',
    flags: [topicFlags.partitions, topicFlags.replicas, topicFlags.dryRun, ...commonFlags],
  },
  { ...topicDefaults, name: 'list', summary: 'List topics', operands: [] },
  {
    ...topicDefaults,
    name: 'describe',
    summary: 'Show the leader, replicas and health of each partition',
  },
  {
    ...topicDefaults,
    name: 'delete',
    summary: 'Delete a topic and all its records',
    flags: [dryRunFlag, ...commonFlags],
  },
  {
    ...topicDefaults,
    name: 'alter',
    summary: "Change a topic's partition count, replica count or retention",
    details:
      'retention.ms=86400000 sets how long to retain records (-1 means forever), and ' +
      'retention.bytes=1000000 how many bytes to retain per partition. Replicas are added or ' +
      'removed in the background; "metastore topic reassignments" lists what is left.',
    operands: [topicName, ['[setting...]', 'Settings of the form NAME=VALUE']],
    flags: [topicFlags.partitions, topicFlags.replicas, dryRunFlag, ...commonFlags],
  },
  {
    ...topicDefaults,
    name: 'append',
    summary: 'Append the given records, or one per line of standard input',
    details: 'Only a line feed ends a line. Every other byte is stored, also the CR of a CRLF.',
    operands: [topicName, ['[record...]', 'Records; put -- before any that start with a dash']],
    flags: [topicFlags.partition, dryRunFlag, ...commonFlags],
  },
  {
    ...topicDefaults,
    name: 'read',
    summary: 'Print records, one per line',
    flags: [topicFlags.readPartition, topicFlags.from, topicFlags.follow, ...commonFlags],
  },
  {
    ...topicDefaults,
    name: 'reassign',
    summary: 'Move a partition to other brokers',
    operands: [topicName, ['[broker...]', 'Broker names; the first is the preferred leader']],
    flags: [topicFlags.partition, topicFlags.cancel, dryRunFlag, ...commonFlags],
  },
  {
    ...topicDefaults,
    name: 'reassignments',
    summary: 'List reassignments in progress',
    operands: [['[name]', 'Topic name (default: all topics)']],
  },
  {
    ...topicDefaults,
    name: 'elect',
    summary: "Elect each partition's preferred leader, if it is online",
    flags: [dryRunFlag, ...commonFlags],
  },
  {
    ...topicDefaults,
    name: 'consumers',
    summary: 'Show the offsets and lag of each named consumer',
  },
  { ...topicDefaults, name: 'quorum', summary: 'Show the offsets and lag of each replica' },
  {
    ...topicDefaults,
    name: 'accept-loss',
    summary: 'Restart a lost partition from the records that survive',
    details:
      'Only for a partition that cannot be rebuilt from other replicas. This cannot be undone.',
    flags: [topicFlags.lostPartition, dryRunFlag, ...commonFlags],
  },
] as const satisfies readonly CommandDefinition[]
