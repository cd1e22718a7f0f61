import { Option } from 'commander'
import { serverFlags } from './server-flags.js'

/** Defines a command for parsing, the help and the flag reference. */
export interface CommandDefinition {
  readonly name: string
  readonly summary: string
  /** Follows the summary in the command's own help. */
  readonly details?: string
  /** The syntax and description of each operand. */
  readonly operands?: readonly (readonly [string, string])[]
  readonly flags?: readonly Option[]
  readonly commands?: readonly CommandDefinition[]
}

const flag = (syntax: string, description: string) => new Option(syntax, description)

/** Returns etcdctl's connection flags with an optional prefix, such as `from-`. */
function connectionFlags(heading: string, prefix = ''): Option[] {
  return [
    flag(`--${prefix}cacert <path>`, 'CA certificates (PEM) for verifying the server'),
    flag(`--${prefix}cert <path>`, 'Client certificate (PEM)'),
    flag(`--${prefix}key <path>`, 'Private key (PEM) of the client certificate'),
    flag(`--${prefix}user <name:password>`, 'Credentials, if authentication is enabled'),
    flag(`--${prefix}password <password>`, `Password, if --${prefix}user has only a name`),
  ].map((option) => option.helpGroup(heading))
}

const connection = 'Connection (also read from variables such as ETCDCTL_ENDPOINTS):'
const clientFlags = [
  flag('--endpoints <urls>', 'Cluster endpoints (default: 127.0.0.1:2379)').helpGroup(connection),
  ...connectionFlags(connection),
]

const file = ['<file>', 'File name'] as const
const fileKinds =
  'The file is a metastore or etcd snapshot, or the member/snap/db file of a stopped etcd.'
const bumpRevision = '--bump-revision <number>'

const snapshot: CommandDefinition = {
  name: 'snapshot',
  summary: 'Save, verify and restore backups',
  commands: [
    {
      name: 'save',
      summary: 'Save a snapshot of a running server',
      details: 'Uses the first endpoint to respond. Authentication requires the root role.',
      operands: [file],
      flags: [
        flag('--include-records', 'Also save topic records, in <file>.records'),
        ...clientFlags,
      ],
    },
    {
      name: 'status',
      summary: 'Verify a snapshot and print a summary',
      details: fileKinds,
      operands: [file],
      flags: [flag(bumpRevision, 'Has no effect').hideHelp()],
    },
    {
      name: 'restore',
      summary: "Create a new member's data directory from a snapshot",
      details:
        `${fileKinds} To restore a cluster, restore every member from the same file. ` +
        'Topic records are restored from <file>.records, if it exists.\n\n' +
        'Accepts the server flags for member identity and data location: --name, --data-dir, ' +
        '--wal-dir, --engine, --initial-cluster, --initial-advertise-peer-urls and ' +
        '--initial-cluster-token.',
      operands: [file],
      flags: [
        flag(
          bumpRevision,
          'Amount to add to the restored revision, so that revisions cached by clients are older ' +
            'than any in the new cluster. History is compacted; 0 preserves revisions and history ' +
            '(default: 1000000000)',
        ),
        ...serverFlags.map(({ flags }) => new Option(flags).hideHelp()),
      ],
    },
  ],
}

const topicName = ['<name>', 'Topic name'] as const
const topicFlags = {
  partitions: flag('--partitions <number>', 'Total number of partitions (default for create: 1)'),
  replicas: flag('--replicas <number>', 'Replication factor (default: 1)'),
  dryRun: flag('--dry-run', 'Validate the request without creating the topic'),
  partition: flag('--partition <number>', 'Partition index (default: 0)'),
  readPartition: flag('--partition <number>', 'Partition index (default: all partitions)'),
  lostPartition: flag('--partition <number>', 'Index of the lost partition (required)'),
  from: flag('--from <offset>', 'First offset to read in each partition (default: the oldest)'),
  follow: flag('--follow', 'Keep printing new records until interrupted'),
  cancel: flag('--cancel', 'Cancel the reassignment (omit the brokers)'),
}

const topicCommands = [
  {
    name: 'create',
    summary: 'Create a topic',
    flags: [topicFlags.partitions, topicFlags.replicas, topicFlags.dryRun],
  },
  { name: 'list', summary: 'List topics', operands: [] },
  { name: 'describe', summary: 'Show the leader, replicas and health of each partition' },
  { name: 'delete', summary: 'Delete a topic and all its records' },
  {
    name: 'alter',
    summary: "Change a topic's partition count or retention",
    details:
      'retention.ms=86400000 sets how long to retain records (-1 means forever), and ' +
      'retention.bytes=1000000 how many bytes to retain per partition.',
    operands: [topicName, ['[setting...]', 'Settings of the form NAME=VALUE']],
    flags: [topicFlags.partitions],
  },
  {
    name: 'append',
    summary: 'Append the given records, or one per line of standard input',
    operands: [topicName, ['[record...]', 'Records; put -- before any that start with a dash']],
    flags: [topicFlags.partition],
  },
  {
    name: 'read',
    summary: 'Print records, one per line',
    flags: [topicFlags.readPartition, topicFlags.from, topicFlags.follow],
  },
  {
    name: 'reassign',
    summary: 'Move a partition to other brokers',
    operands: [topicName, ['[broker...]', 'Broker names; the first is the preferred leader']],
    flags: [topicFlags.partition, topicFlags.cancel],
  },
  {
    name: 'reassignments',
    summary: 'List reassignments in progress',
    operands: [['[name]', 'Topic name (default: all topics)']],
  },
  { name: 'elect', summary: "Elect each partition's preferred leader, if it is online" },
  { name: 'quorum', summary: 'Show the offsets and lag of each replica' },
  {
    name: 'accept-loss',
    summary: 'Restart a lost partition from the records that survive',
    details:
      'Only for a partition that cannot be rebuilt from other replicas. This cannot be undone.',
    flags: [topicFlags.lostPartition],
  },
] as const satisfies readonly CommandDefinition[]

export type TopicVerb = (typeof topicCommands)[number]['name']

const topic: CommandDefinition = {
  name: 'topic',
  summary: 'Manage topics, and append and read records',
  commands: topicCommands.map((command: CommandDefinition) => ({
    operands: [topicName],
    ...command,
    flags: [...(command.flags ?? []), ...clientFlags],
  })),
}

const mirror: CommandDefinition = {
  name: 'mirror',
  summary: 'Copy a running etcd or metastore cluster to another one',
  details:
    'Copies all keys, then replicates changes until interrupted. The destination assigns its own ' +
    'revisions. Leases are not copied: a leased key is deleted when the source deletes it.',
  flags: [
    flag('--from <urls>', 'Source endpoints, all in one cluster (required)'),
    flag('--to <urls>', 'Destination endpoints (default: 127.0.0.1:2379)'),
    flag('--prefix <text>', 'Copy only keys with this prefix (default: all keys)'),
    flag(
      '--overwrite',
      'Overwrite existing keys and delete those missing from the source; also required to resume ' +
        'an earlier mirror',
    ),
    flag('--max-txn-ops <number>', 'Maximum operations per destination transaction (default: 128)'),
    ...connectionFlags('Source connection:', 'from-'),
    ...connectionFlags('Destination connection:', 'to-'),
  ],
}

export const subcommands: readonly CommandDefinition[] = [snapshot, topic, mirror]
