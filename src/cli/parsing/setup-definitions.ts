import { type CommandDefinition, resultJsonFlag } from './command-definition.js'
import { flag, repeatable } from './flag.js'

const sanFlag = repeatable(
  flag('--san <host>', "Additional DNS name or IP address in a member's certificates; repeatable"),
)

const revokesNothing =
  'Earlier certificates for this name stay valid. If a key has leaked, remove its user and choose a new name.'

const dirFlag = flag(
  '--dir <path>',
  'Where admin/ and the other folders are (default: the working directory)',
)

const sharedFlags = [
  flag('--days <number>', 'Validity of the certificates, from 1 to 3650 (default: 365)'),
  dirFlag,
  resultJsonFlag,
] as const

export const encryptBackupsFlag = flag(
  '--encrypt-backups [boolean]',
  'With =false, create no backup.key, and leave the backup unencrypted',
)

const init = {
  name: 'init',
  summary: 'Write the certificates and configuration for a secure cluster',
  details:
    'Example: metastore init a=10.0.0.1 b=10.0.0.2 c=10.0.0.3. Writes a folder to copy to each ' +
    "member's machine, and admin/ with the CA keys and a certificate for root. Clients use PORT " +
    '(default: 2379), peers the next port, and health checks and metrics the one after that.' +
    '\n\nA member listens on HOST if that is an IP address or localhost, and otherwise on all ' +
    'addresses.',
  operands: [['<members...>', 'Members as NAME=HOST or NAME=HOST:PORT']],
  flags: [
    flag(
      '--backup-url <url>',
      'Shared directory or s3://bucket/prefix for continuous backup and automatic restore',
    ),
    encryptBackupsFlag,
    flag(
      '--login-without-client-cert [boolean]',
      'Let users other than root log in with only ca.crt and a password or token',
    ),
    sanFlag,
    ...sharedFlags,
  ],
} as const satisfies CommandDefinition

const user = ['<user>', 'User name', 'not-empty'] as const

const cert = {
  name: 'cert',
  summary: 'Issue, renew and rotate the certificates of a cluster from init',
  commands: [
    {
      name: 'member',
      summary: 'Write the folder for a new or replacement member',
      operands: [['<member>', 'Member as NAME=HOST or NAME=HOST:PORT']],
      details:
        "It gets the settings of the members' folders, and fails if those differ." +
        '\n\nNames, addresses, initial-* and settings for a single start are not copied. It also ' +
        'updates initial-cluster in the other folders. If the cluster has not started yet, the ' +
        'new member joins after "member add", or adds itself after 5s if the cluster has never ' +
        'removed a member or been restored.',
      flags: [
        flag('--like <folder>', "Take the settings from this member's folder alone, such as b.old"),
        sanFlag,
        ...sharedFlags,
      ],
    },
    {
      name: 'forget',
      summary: 'Drop a removed member from admin/',
      details:
        'Run it after "metastore member remove NAME". Its folder and certificates stay as they are.',
      operands: [['<name>', 'Member name', 'not-empty']],
      flags: [dirFlag, resultJsonFlag],
    },
    {
      name: 'client',
      summary: 'Write a folder with a client certificate for a user',
      details: revokesNothing,
      operands: [user],
      flags: sharedFlags,
    },
    {
      name: 'browser',
      summary: "Write a user's client certificate as a PKCS#12 file, and print its password",
      details: `Also writes browser-ca.crt, a CA that is valid only for the members' hosts. ${revokesNothing}`,
      operands: [user],
      flags: sharedFlags,
    },
    {
      name: 'renew',
      summary: 'Renew certificates, keeping their keys and names',
      details:
        "Only .crt files change. A running member uses a new file without a restart. In a CA's last two years, the CA is extended too.",
      operands: [['[paths...]', 'Folders or .crt files (default: every folder)', 'not-empty']],
      flags: sharedFlags,
    },
    {
      name: 'rotate',
      summary: 'Replace the CAs and all keys, after a leak or the loss of admin/',
      details:
        'Run the three steps in order, and copy the files that each one lists before the next: ' +
        'start adds new CAs, keys replaces every key, and finish removes the old CAs. ' +
        'Members need no restart. If a step is interrupted, run it again.',
      operands: [['<step>', 'Step: start, keys or finish']],
      flags: sharedFlags,
    },
  ],
} as const satisfies CommandDefinition

export const setupCommands = [init, cert] as const
