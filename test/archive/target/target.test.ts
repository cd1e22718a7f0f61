import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import {
  isS3Url,
  openTarget,
  parseS3Url,
  splitLocation,
} from '../../../src/archive/target/index.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { testTargetContract } from './target-contract.js'

describe('a directory', () => {
  const open = async () => {
    const folder = await temporaryFolder('target')
    onTestFinished(folder.remove)
    return openTarget(join(folder.path, 'backups'))
  }

  testTargetContract(open)

  test.each(['gs://b', 's3:/b', 's3a://b', 'file:///b', 'https://id:hunter2@host/b'])(
    'is not what %s means',
    (url) => expect(openTarget(url)).rejects.toThrow(/^unsupported URL(?!.*ter2)/),
  )

  test('that is a file is not reported as empty', async () => {
    const parent = await open()
    await parent.put('file', Buffer.of(1))
    const target = await openTarget(parent.locate('file'))
    await expect(target.list('')).rejects.toMatchObject({ code: 'backup-failed' })
  })
})

describe('S3 URLs', () => {
  test('have literal keys', () => {
    expect(['s3://b', 's3://b/', 'S3://b//ü %20#/x@y/'].map((url) => parseS3Url(url).key)).toEqual([
      '',
      '',
      'ü %20#/x@y',
    ])
    expect(splitLocation('s3://b/x/y.db')).toEqual({ folder: 's3://b/x/', name: 'y.db' })
    expect(() => splitLocation('s3://b/x/')).toThrow('names no object')
    expect(isS3Url('s3/backups')).toBe(false)
  })

  test.each([
    's3://id:hunter2@b/x',
    's3://id:hun/ter2@b',
    's3://b/x?key=hunter2',
    's3://host:9000/b',
    's3://',
    's3://b/../x',
  ])('%s is rejected without being quoted', (url) =>
    expect(() => parseS3Url(url)).toThrow(/^invalid S3 URL(?!.*ter2)/),
  )
})
