import { expect, test } from 'vitest'
import type { Given } from './invoke.js'
import { setup } from './setup.js'

const warningsOf = (line: string) => setup({ words: line.split(' ') }).warnings
const scheduled = '--backup-directory=backups'
const continuous = `${scheduled} --backup-continuous`

test.each([
  ['--backup-every=1h', '--backup-every: has no effect without --backup-directory'],
  ['--backup-keep=3', '--backup-keep: has no effect without --backup-directory'],
  ['--backup-include-records', '--backup-include-records: has no effect without --backup-dir'],
  ['--backup-directory= --backup-retention=1h', '--backup-retention: has no effect without'],
  [`${scheduled} --backup-retention=720h`, '--backup-retention: has no effect without --backup-c'],
  [`${scheduled} --backup-segment-interval=1s`, '--backup-segment-interval: has no effect'],
  [`${continuous} --backup-keep=3`, '--backup-keep: does not limit'],
  [`${continuous} --backup-retention=1h`, '--backup-retention: backups are kept for up to'],
  [`${continuous} --backup-every=720h`, '--backup-every: backups are kept for up to'],
  ['--backup-directory=gs://user:secret@bucket', 'a local directory'],
  ['--backup-directory=s3:/bucket', 'a local directory'],
  ['--backup-directory=~/backups', '"~" is not expanded'],
  ['--data-dir=data --backup-directory=data/backups', 'inside the data directory'],
])('%s causes a warning', (line, text) => {
  const warnings = warningsOf(line)
  expect(warnings).toEqual([expect.stringContaining(text)])
  expect(warnings.join()).not.toContain('secret')
})

test.each([
  '--backup-include-records=false --backup-continuous=false',
  `${scheduled} --backup-every=720h --backup-keep=3 --backup-include-records`,
  `${continuous} --backup-every=1h --backup-retention=1h --backup-segment-interval=2s`,
  '--backup-directory=s3://bucket/prefix',
  '--data-dir=data --backup-directory=data-backups',
])('%s causes no warning', (line) => {
  expect(warningsOf(line)).toEqual([])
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
  [ignored, inFlag, { words: [scheduled], environment: commandKey }],
  [ignored, inFile, { file, environment: commandKey }],
  [ignored, inFlag, { file: overridable, environment: commandKey }],
  [
    'this member ignores ETCD_BACKUP_KEY_FILE',
    inFile,
    { file, environment: { ETCD_BACKUP_KEY_FILE: 'key' } },
  ],
  ['--backup-key-file is empty', inFlag, { words: [scheduled, '--backup-key-file', ''] }],
  [
    '--backup-key-file is empty',
    inFlag,
    { words: [scheduled, '--backup-key-file='], environment: { ETCD_BACKUP_KEY_FILE: 'key' } },
  ],
  [
    'ETCD_BACKUP_KEY_FILE is empty',
    inFlag,
    { words: [scheduled], environment: { ETCD_BACKUP_KEY_FILE: '' } },
  ],
  [`${inFile} is empty`, inFile, { file: `${file}backup-key-file: ""` }],
  [`${inFile} is empty`, inFile, { file: `${file}backup-key-file:` }],
])('warns that %s, and names %s', (cause, setting, given) => {
  expect(setup(given).warnings).toContain(
    `${cause}, so backups are not encrypted; set ${setting} to the key file's path`,
  )
})

test.each<[string, Given]>([
  [
    'the flag',
    {
      words: [scheduled, '--backup-key-file=key'],
      environment: { ...commandKey, ETCD_BACKUP_KEY_FILE: '' },
    },
  ],
  [
    'the variable',
    { words: [scheduled], environment: { ...commandKey, ETCD_BACKUP_KEY_FILE: 'key' } },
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
  { words: [scheduled], environment: { METASTORE_BACKUP_KEY_FILE: '' } },
])('no key is missed in %j', (given) => {
  expect(setup(given).warnings).toEqual([])
})
