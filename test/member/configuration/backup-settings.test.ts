import { expect, test } from 'vitest'
import { fromFile, type Given, rejection } from './invoke.js'
import { setup } from './setup.js'

const warningsOf = (line: string) => setup({ words: line.split(' ') }).warnings
const directory = '--backup-directory=backups'
const continuous = `${directory} --backup-continuous`

test.each([
  ['--backup-every=1h', '--backup-every: requires --backup-directory'],
  ['--backup-keep=3', '--backup-keep: requires --backup-directory'],
  ['--backup-key-file=key', '--backup-key-file: requires --backup-directory'],
  ['--backup-directory= --backup-retention=1h', '--backup-retention: requires --backup-directory'],
  ['--restore-if-empty', '--restore-if-empty: requires --backup-directory'],
  ['--backup-directory=gs://user:secret@bucket', 'unsupported URL'],
  ['--backup-directory=s3:/bucket', 'unsupported URL'],
  ['--backup-directory=~/backups', '"~" is not expanded'],
  ['--data-dir=data --backup-directory=data/backups', 'inside the data directory'],
])('%s is rejected', (line, text) => {
  const message = rejection({ words: line.split(' ') })
  expect(message).toContain(text)
  expect(message).not.toContain('secret')
})

test('a file with relative paths does not hide an unexpanded "~"', () => {
  const file = 'paths-relative-to-file: true\nbackup-directory: ~/backups'
  expect(rejection({ words: fromFile, file })).toContain('"~" is not expanded')
})

test.each([
  [`${continuous} --backup-keep=3`, '--backup-keep: does not limit'],
  [`${continuous} --backup-retention=1h`, '--backup-retention: backups are kept for up to'],
  [`${directory} --backup-keep=30 --backup-retention=48h`, '--backup-keep: does not limit'],
  [
    `${continuous}=false --backup-keep=3 --backup-retention=48h`,
    '--backup-retention: has no effect',
  ],
])('%s causes a warning', (line, text) => {
  expect(warningsOf(line)).toEqual([expect.stringContaining(text)])
})

test.each([
  '--backup-include-records=false --backup-continuous=false --backup-key-file=none',
  `${directory} --backup-every=720h --backup-keep=3 --backup-include-records`,
  `${continuous} --backup-every=1h --backup-retention=1h --backup-segment-interval=2s`,
  `${continuous} --backup-retention=1h --backup-directory= --backup-continuous=false`,
  '--backup-directory=s3://bucket/prefix',
  '--data-dir=data --backup-directory=data-backups',
])('%s causes no warning', (line) => {
  expect(warningsOf(line)).toEqual([])
})

test.each([
  ['', 168],
  ['--backup-every=1h', 168],
  ['--backup-every=48h', 336],
  ['--backup-keep=30', 720],
  ['--backup-every=1h --backup-keep=3', 168],
  ['--backup-retention=48h', 48],
  ['--backup-retention=48h --backup-keep=30', 48],
  ['--backup-retention=168h --backup-keep=30', 168],
  ['--backup-continuous --backup-keep=30', 720],
])('with "%s", the archive covers %i hours', (line, hours) => {
  const { backups } = setup({ words: `${directory} ${line}`.trim().split(' ') }).configuration
  expect(backups.continuous.retentionMs).toBe(hours * 3_600_000)
})

const commandKey = { METASTORE_BACKUP_KEY_FILE: 'admin/backup.key' }
const file = 'backup-directory: backups\n'
const overridable = `${file}flags-override-file: true\n`
const [inFlag, inFile] = [
  '--backup-key-file or ETCD_BACKUP_KEY_FILE',
  'backup-key-file in etcd.yaml',
]
const ignored = 'this member ignores METASTORE_BACKUP_KEY_FILE'

test.each<[string, string, Given]>([
  [ignored, inFlag, { words: [directory], environment: commandKey }],
  [ignored, inFile, { file, environment: commandKey }],
  [ignored, inFlag, { file: overridable, environment: commandKey }],
  ['--backup-key-file is empty', inFlag, { words: [directory, '--backup-key-file', ''] }],
  [
    '--backup-key-file is empty',
    inFlag,
    { words: [directory, '--backup-key-file='], environment: { ETCD_BACKUP_KEY_FILE: 'key' } },
  ],
  [
    'ETCD_BACKUP_KEY_FILE is empty',
    inFlag,
    { words: [directory], environment: { ETCD_BACKUP_KEY_FILE: '' } },
  ],
  [`${inFile} is empty`, inFile, { file: `${file}backup-key-file: ""` }],
  [`${inFile} is empty`, inFile, { file: `${file}backup-key-file:` }],
])('rejects that %s, and names %s', (cause, setting, given) => {
  expect(rejection({ words: fromFile, ...given })).toBe(
    `${cause}, so backups would not be encrypted; set ${setting} to the key file's path, or to "none"`,
  )
})

test.each<Given>([
  { words: [directory, '--backup-key-file=none'] },
  { file: `${file}paths-relative-to-file: true\nbackup-key-file: none` },
])('%j confirms unencrypted backups', (given) => {
  const { configuration, warnings } = setup({ ...given, environment: commandKey })
  expect([configuration.backups.keyFile, warnings]).toEqual([undefined, []])
})

test.each<[string, Given]>([
  [
    'the flag',
    {
      words: [directory, '--backup-key-file=key'],
      environment: { ...commandKey, ETCD_BACKUP_KEY_FILE: '' },
    },
  ],
  [
    'the variable',
    { words: [directory], environment: { ...commandKey, ETCD_BACKUP_KEY_FILE: 'key' } },
  ],
  ['the file', { file: `${file}backup-key-file: key`, environment: commandKey }],
  [
    'a variable over an empty file key',
    { file: `${overridable}backup-key-file:`, environment: { ETCD_BACKUP_KEY_FILE: 'key' } },
  ],
])('a key in %s encrypts without a warning', (_, given) => {
  const { configuration, warnings } = setup(given)
  expect(configuration.backups.keyFile).toMatch(/key$/)
  expect(warnings).toEqual([])
})

test.each<Given>([
  { words: ['--backup-key-file='], environment: commandKey },
  { words: [directory], environment: { METASTORE_BACKUP_KEY_FILE: '' } },
])('no key is missed in %j', (given) => {
  expect(setup(given).warnings).toEqual([])
})

test.each([
  ['--backup-every=1h', 7],
  ['--backup-retention=720h', 31],
  ['--backup-retention=720h --backup-every=7h', 104],
  ['--backup-retention=720h --backup-keep=7', 7],
])('with "%s", %i scheduled snapshots are kept', (line, count) => {
  const { configuration } = setup({ words: `${continuous}=false ${line}`.split(' ') })
  expect(configuration.backups.keep).toBe(count)
})
