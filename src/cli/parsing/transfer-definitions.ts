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
      'They can merge several prefixes, of which later ones win.' +
      '\n\nWith --output, the exit code is 1 unless the file is current and reloaded. A replacement ' +
      'keeps symbolic links, but not hard links. After a failed reload, an empty ' +
      '.NAME.reload-due beside the file tells the next export to reload. If the cluster loses ' +
      'all keys, --watch keeps the file until a key is written. --check and --reload do not get ' +
      'the ETCDCTL_ variables that hold credentials.' +
      '\n\nWith --from, --at takes any revision in the history of the oldest snapshot or later, but ' +
      'only a time after that snapshot.',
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
      'revision. If they do not fit, only an import that just adds keys continues in parts.' +
      '\n\nPrints the first 100 changes, with secrets masked, and the command that undoes them.' +
      '\n\nAn edit is a write by anything but an import. ' +
      '--keep-edits fails if an edit changed a key, or added one that --prune would delete, ' +
      'even after a compaction. An edit that deleted a key of the file counts until it is ' +
      'compacted. After --undo-on-reject, it fails only if the file repeats that whole change, ' +
      'or if the undo restored an edit. An edit during the import fails it too, and any parts ' +
      'already written stay. A key last written before every member ran 0.12.0 may have been ' +
      'imported, so it is replaced and marked with "?". The flag needs 0.12.0 on every member, ' +
      "and does not work with etcd. The web UI's imports count as imports, as does any write " +
      'with the gRPC metadata "metastore-kind: import".' +
      '\n\n--wait waits for the keys that the import changed, or for the whole file if it changed ' +
      'none. It counts only the instances that follow the prefix. If others report but none ' +
      'follows it, nothing is imported. If none reports, the import is written and the wait ' +
      'times out. The wait also fails if the values are halted, even when the import changed ' +
      'nothing, or if someone undoes it. A dry run neither waits nor checks --expect.',
    operands: [['<file>', 'File name, or - for standard input', 'not-empty']],
    flags: [
      flag('--prefix <text>', "Folder for the file's keys; replaces the prefix of an export"),
      allFlag,
      dryRunFlag,
      flag('--prune', 'Delete the keys under the prefix that the file lacks'),
      flag(
        '--force',
        'Prune even if that deletes more than half of the keys, and more than five, as a truncated file would',
      ),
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
