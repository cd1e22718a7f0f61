import { backupSourceFlags } from './backup-source.js'
import {
  allFlag,
  atFlag,
  type CommandDefinition,
  clientFlags,
  dryRunFlag,
  expandFlag,
  ignoredPrefixFlag,
  maskSecretsFlag,
  namesFlag,
  reasonFlag,
  requiredFlag,
  resultJsonFlag,
  showSecretsFlag,
  typedFlag,
  waitFlags,
} from './command-definition.js'
import { flag, withChoices } from './flag.js'

export const transferCommands = [
  {
    name: 'export',
    summary: 'Write a prefix as JSON, YAML, TOML, .properties or .env',
    details:
      'Reads one revision. json and yaml list every key, with binary data as base64. The other ' +
      'formats are ordinary configuration files, whose names are the keys without the prefix. ' +
      'They can merge several prefixes, of which later ones win.',
    operands: [['<prefix...>', 'Folder, or with json, yaml and raw one key']],
    flags: [
      ignoredPrefixFlag,
      allFlag,
      atFlag,
      ...backupSourceFlags,
      withChoices(
        flag(
          '--format <name>',
          'Output format: json, yaml, env, properties, nested-json, nested-yaml, toml, or raw for the value of one key (default: json)',
        ),
        ['json', 'yaml', 'env', 'properties', 'nested-json', 'nested-yaml', 'toml', 'raw'],
      ),
      typedFlag,
      requiredFlag,
      namesFlag,
      withChoices(
        flag(
          '--reader <name>',
          'With --format env, the only reader of the file: sh or compose. Allows values that other readers misread',
        ),
        ['sh', 'compose'],
      ),
      expandFlag,
      flag('--mask-secrets', 'With --expand, print a preview in which secrets are masked'),
      flag('--yaml', 'Same as --format yaml'),
      flag('--output <file>', 'Replace this file atomically, unless it is already current'),
      flag('--dry-run', 'Print whether the output file would change, and run no command'),
      flag('--watch', 'Keep the output file current until interrupted'),
      flag(
        '--check <command>',
        'Shell command that must accept the new file, $METASTORE_FILE, before each replacement',
      ),
      flag('--reload <command>', 'Shell command to run after each replacement'),
      flag(
        '--report <prefix>',
        'With --watch, keep a leased key under this prefix that tells the instances command which ' +
          'revision has been written and reloaded',
      ),
      flag('--json', 'With --output, print events as JSON; otherwise the same as --format json'),
      ...clientFlags,
    ],
  },
  {
    name: 'import',
    summary: 'Load an export, or a JSON, YAML, TOML, .properties or .env file',
    details:
      'Also reads the output of etcdctl get -w json and consul kv export. ' +
      'Nested names are joined with "/". The whole ' +
      'file is checked first, and unchanged keys are not rewritten. The changes go in one ' +
      'revision. If they do not fit, only an import that just adds keys continues in parts.',
    operands: [['<file>', 'File name, or - for standard input', 'not-empty']],
    flags: [
      flag('--prefix <text>', "Folder for the file's keys; replaces the prefix of an export"),
      allFlag,
      dryRunFlag,
      flag('--prune', 'Delete the keys under the prefix that the file lacks'),
      flag('--force', 'Prune even if that deletes more than half of the keys, and more than five'),
      flag(
        '--typed [boolean]',
        'Store every value as JSON, or with =false as plain text without its type (default: quote only the strings that look like JSON)',
      ),
      flag(
        '--expand',
        'For services that expand references: escape the quoted text of a .env file, and let references pass --schema',
      ),
      flag(
        '--schema <file>',
        'JSON Schema that the prefix must match after the import, besides any stored one',
      ),
      flag('--no-atomic', 'Change or delete keys in several revisions if one cannot hold them all'),
      flag(
        '--keep-edits',
        'Fail instead of replacing a value that something other than an import wrote last',
      ),
      flag('--exit-code', 'With --dry-run, exit with code 3 if there are changes'),
      flag(
        '--wait <prefix>',
        'Then wait until the change is stable on the instances that report under this prefix; exit with code 1 if it fails, or if none follows the keys',
      ),
      ...waitFlags,
      resultJsonFlag,
      showSecretsFlag,
      maskSecretsFlag,
      reasonFlag,
      withChoices(
        flag(
          '--format <name>',
          'Input format: json, yaml, toml, properties or env (default: detected)',
        ),
        ['json', 'yaml', 'toml', 'properties', 'env'],
      ),
      flag('--document <number>', 'Document of a multi-document YAML file, counted from 1'),
      flag('--max-txn-ops <number>', "The server's limit on operations (default: 128)"),
      flag('--max-request-bytes <number>', "The server's limit on request size (default: 1572864)"),
      ...clientFlags,
    ],
  },
] as const satisfies readonly CommandDefinition[]
