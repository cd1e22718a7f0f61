import { expect, test } from 'vitest'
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
