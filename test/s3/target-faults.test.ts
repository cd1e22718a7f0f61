import { execFile } from 'node:child_process'
import crypto from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspect, promisify } from 'node:util'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { S3Target } from '../../src/archive/target/s3-target.js'
import { chunksOf } from '../archive/target/target-contract.js'
import { testCredentials } from '../support/s3-variables.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { fail, type MockRequest, mockServer, type Respond, stall, succeed } from './mock-server.js'

async function open(idleTimeoutMs = 20_000) {
  const target = await S3Target.open(
    { bucket: 'bucket', key: 'p' },
    { idleTimeoutMs, partBytes: 4 },
  )
  onTestFinished(() => target.close())
  return target
}

const failureOf = (work: Promise<unknown>) =>
  work.then(
    () => expect.unreachable(),
    (error) => error,
  )

/** Sends the first half of `abcdef`. */
const half =
  (then: 'stall' | 'reset'): Respond =>
  (response) => {
    response.writeHead(200, { ETag: '"1"', 'Content-Length': 6 })
    response.write('abc', () => then === 'reset' && response.destroy())
  }

const created = succeed(
  '<InitiateMultipartUploadResult><UploadId>id</UploadId></InitiateMultipartUploadResult>',
)

describe('errors', () => {
  test.each([
    [404, 'NoSuchKey', 'backup-not-found'],
    [404, 'NoSuchBucket', 'backup-failed'],
    [404, 'NotFound', 'backup-failed'],
    [403, 'InvalidAccessKeyId', 'backup-denied'],
    [403, testCredentials.accessKeyId, 'backup-denied'],
    [400, 'ExpiredToken', 'backup-denied'],
    [503, 'SlowDown', 'backup-unreachable'],
    [507, 'XMinioStorageFull', 'backup-failed'],
  ])('%i %s is %s, without credentials', async (status, name, code) => {
    await mockServer(fail(status, name))
    vi.stubEnv('AWS_MAX_ATTEMPTS', '1')
    vi.stubEnv('AWS_SESSION_TOKEN', 'session-token')
    const error = await failureOf((await open()).get('a'))
    expect(error).toMatchObject({ code, message: expect.stringContaining('s3://bucket/p/a') })
    expect(inspect(error, { depth: 9 })).not.toMatch(/TESTACCESSKEY|session-token/)
  })

  test('a web server is neither an empty bucket nor a place to store objects', async () => {
    await mockServer((response) => response.end('<html><body>Welcome</body></html>'))
    const target = await open()
    for (const work of [
      () => target.list(''),
      () => target.get('a'),
      () => target.put('a', Buffer.of(1)),
    ]) {
      expect(await failureOf(work())).toMatchObject({ code: 'backup-failed' })
    }
  })

  test('a truncated listing without a token is not complete', async () => {
    await mockServer(
      succeed('<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>'),
    )
    expect(await failureOf((await open()).list(''))).toMatchObject({ code: 'backup-failed' })
  })

  test('an endpoint with a password is rejected without being quoted', async () => {
    const { endpoint } = await mockServer(stall)
    vi.stubEnv('AWS_ENDPOINT_URL_S3', endpoint.replace('//', '//id:hunter2@'))
    await expect(open()).rejects.toThrow(/^invalid S3 endpoint(?!.*hunter2)/)
  })
})

test('the SDK prints nothing of its own', async () => {
  await mockServer(fail(403, 'AccessDenied'))
  const main = join(import.meta.dirname, '../../dist/main.js')
  const running = promisify(execFile)(process.execPath, [
    main,
    'snapshot',
    'status',
    's3://bucket/a.db',
  ])
  const { stdout, stderr } = await failureOf(running)
  expect(stdout + stderr).toMatch(/^[^\n]*access denied \(HTTP 403 AccessDenied\)\n$/)
})

describe('requests', () => {
  test('are retried, and use path style, the region and no newer checksum', async () => {
    const { requests } = await mockServer(
      fail(500, 'InternalError'),
      (response) => response.destroy(),
      succeed(),
    )
    vi.stubEnv('AWS_ENDPOINT_URL_S3', process.env.AWS_ENDPOINT_URL)
    vi.stubEnv('AWS_ENDPOINT_URL', `${process.env.AWS_ENDPOINT_URL ?? ''}/other`)
    vi.stubEnv('AWS_DEFAULT_REGION', 'garage')
    await (await open()).put('a', Buffer.from('abc'))
    expect(requests.map(({ body }) => body)).toEqual(['abc', 'abc', 'abc'])
    expect(requests[2]?.url).toMatch(/^\/bucket\/p\/a\b/)
    expect(requests[2]?.headers.authorization).toContain('/garage/s3/')
    expect(JSON.stringify(requests)).not.toContain('checksum')
  })

  test.each([
    ['response', stall],
    ['body', half('stall')],
  ])('time out if the %s stalls', async (_, respond) => {
    await mockServer(respond)
    vi.stubEnv('AWS_MAX_ATTEMPTS', '1')
    const target = await open(50)
    expect(await failureOf(target.get('a'))).toMatchObject({ code: 'backup-unreachable' })
    expect(await failureOf(target.list(''))).toMatchObject({ code: 'backup-unreachable' })
  })

  test('can be canceled before the response and during the body', async () => {
    const { requests } = await mockServer(stall, half('stall'))
    const target = await open(600_000)
    const [first, second] = [new AbortController(), new AbortController()]
    const listing = failureOf(target.list('', first))
    await waitFor('the request', () => requests.length === 1)
    first.abort()
    expect(await listing).toBe(first.signal.reason)
    const chunks = target.stream('a', second)[Symbol.asyncIterator]()
    await chunks.next()
    const next = failureOf(chunks.next())
    second.abort()
    expect(await next).toBe(second.signal.reason)
  })
})

describe('a broken download', () => {
  const rest: Respond = (response, { headers }) => {
    const start = Number(/\d+/.exec(headers.range ?? '0'))
    response
      .writeHead(206, { ETag: '"1"', 'Content-Range': `bytes ${start}-5/6` })
      .end('abcdef'.slice(start))
  }

  test.each([
    ['honors', rest],
    ['ignores', succeed('abcdef')],
  ])('resumes if the server %s the range', async (_, respond) => {
    await mockServer(half('reset'), respond)
    expect(String(await (await open()).get('a'))).toBe('abcdef')
  })

  test('never joins two versions of an object', async () => {
    await mockServer(half('reset'), succeed('ABCDEF', '"2"'))
    await expect((await open()).get('a')).rejects.toThrow('replaced during the download')
  })
})

describe('a multipart upload is aborted', () => {
  const aborted = { method: 'DELETE', url: expect.stringContaining('uploadId=id') }

  test.each([
    ['a part is rejected', [fail(403, 'AccessDenied')], 'abcdef'],
    [
      'completion fails after "200 OK"',
      [succeed(), succeed(), fail(200, 'InternalError')],
      'abcdef',
    ],
    ['the source fails', [succeed()], new Error('broken')],
  ])('if %s', async (_, script, last) => {
    const { requests } = await mockServer(created, ...script, succeed())
    vi.stubEnv('AWS_MAX_ATTEMPTS', '1')
    await failureOf(
      (await open()).put('a', chunksOf('1', typeof last === 'string' ? '' : '2345', last)),
    )
    expect(requests.at(-1)).toMatchObject(aborted)
  })

  test('if it is canceled, and reads no further than the stalled part', async () => {
    const { requests } = await mockServer(created, stall, succeed())
    let read = 0
    async function* endless() {
      for (;;) yield Buffer.of(read++)
    }
    const controller = new AbortController()
    const upload = failureOf((await open()).put('a', endless(), controller))
    await waitFor('the first part', () => requests.length === 2)
    controller.abort()
    expect([await upload, read]).toEqual([controller.signal.reason, 5])
    expect(requests.at(-1)).toMatchObject(aborted)
  })
})

describe('a bucket in another region', () => {
  const redirect =
    (region: string, status = 301, code = 'PermanentRedirect'): Respond =>
    (response, request) =>
      fail(status, code)(response.setHeader('x-amz-bucket-region', region), request)
  const regionsOf = (requests: readonly MockRequest[]) =>
    requests.map(({ headers }) => headers.authorization?.split('/')[2])

  test.each([
    [301, 'PermanentRedirect'],
    [307, 'TemporaryRedirect'],
    [400, 'AuthorizationHeaderMalformed'],
    [400, 'IllegalLocationConstraintException'],
  ])('is found once after %i %s, and a denial does not lose it', async (status, code) => {
    const { requests } = await mockServer(
      redirect('eu-west-3', status, code),
      succeed(),
      fail(403, 'AccessDenied'),
      succeed(),
    )
    const target = await open()
    await target.put('a', Buffer.of(1))
    await expect(target.delete('a')).rejects.toThrow('access denied')
    await target.get('a')
    expect(regionsOf(requests)).toEqual(['us-east-1', 'eu-west-3', 'eu-west-3', 'eu-west-3'])
  })

  test.each([
    ['a second redirect', redirect('eu-west-3'), 2],
    ['an invalid region', redirect('not/a.region'), 1],
    ['the region in another error', redirect('eu-west-3', 404, 'NoSuchKey'), 1],
  ])('%s is not followed', async (_, respond, count) => {
    const { requests } = await mockServer(respond)
    await failureOf((await open()).get('a'))
    expect(requests).toHaveLength(count)
  })
})

test.each([0, 1] as const)('uploads have a checksum for Object Lock (FIPS: %i)', async (fips) => {
  const { requests } = await mockServer(
    succeed(),
    created,
    succeed('<CompleteMultipartUploadResult></CompleteMultipartUploadResult>'),
  )
  const mode = vi.spyOn(crypto, 'getFips').mockReturnValue(fips)
  onTestFinished(() => mode.mockRestore())
  const target = await open()
  await target.put('single', Buffer.from('abc'))
  await target.put('multipart', Buffer.from('abcdef'))
  const [whole, start, first, second, end] = requests
  const digestOf = (body: string) => crypto.hash(fips ? 'sha256' : 'md5', body, 'base64')
  for (const { headers, body } of [whole, first, second]) {
    expect([
      headers['content-md5'],
      headers['x-amz-sdk-checksum-algorithm'],
      headers['x-amz-checksum-sha256'],
    ]).toEqual(
      fips ? [undefined, 'SHA256', digestOf(body)] : [digestOf(body), undefined, undefined],
    )
  }
  expect(start.headers['x-amz-checksum-algorithm']).toBe(fips ? 'SHA256' : undefined)
  expect(end.body.match(/(?<=<ChecksumSHA256>)[^<]+/g)).toEqual(
    fips ? ['abcd', 'ef'].map(digestOf) : null,
  )
})

describe('server-side encryption', () => {
  test.each([
    ['', '', [undefined, undefined]],
    ['AES256', '', ['AES256', undefined]],
    ['aws:kms', '', ['aws:kms', undefined]],
    ['', 'alias/backups', ['aws:kms', 'alias/backups']],
    ['aws:kms:dsse', 'alias/backups', ['aws:kms:dsse', 'alias/backups']],
  ])('%j with key %j is requested only when an object is started', async (name, key, expected) => {
    const { requests } = await mockServer(
      succeed(),
      created,
      succeed('<CompleteMultipartUploadResult></CompleteMultipartUploadResult>'),
    )
    vi.stubEnv('AWS_SERVER_SIDE_ENCRYPTION', name)
    vi.stubEnv('AWS_SSE_KMS_KEY_ID', key)
    const target = await open()
    await target.put('single', Buffer.from('abc'))
    await target.put('multipart', Buffer.from('abcdef'))
    await target.get('single')
    const sent = requests.map(({ headers }) => [
      headers['x-amz-server-side-encryption'],
      headers['x-amz-server-side-encryption-aws-kms-key-id'],
    ])
    expect(sent).toEqual([expected, expected, ...Array(4).fill([undefined, undefined])])
  })

  test.each([
    ['kms', '', 'must be one of AES256, aws:kms'],
    ['AES256', 'alias/backups', 'unset one of them'],
    ['', 'alias/backups\n', 'ID, ARN or alias'],
  ])('%j with key %j is rejected', async (name, key, problem) => {
    await mockServer(stall)
    vi.stubEnv('AWS_SERVER_SIDE_ENCRYPTION', name)
    vi.stubEnv('AWS_SSE_KMS_KEY_ID', key)
    await expect(open()).rejects.toThrow(problem)
  })

  test('is suggested if a policy denies an upload without it', async () => {
    await mockServer(fail(403, 'AccessDenied'))
    const upload = async () => (await open()).put('a', Buffer.of(1))
    await expect(upload()).rejects.toThrow('set AWS_SERVER_SIDE_ENCRYPTION')
    vi.stubEnv('AWS_SERVER_SIDE_ENCRYPTION', 'AES256')
    await expect(upload()).rejects.toThrow(/AccessDenied\)$/)
  })
})

describe.each(['AWS_SHARED_CREDENTIALS_FILE', 'AWS_CONFIG_FILE'])('a key in %s', (variable) => {
  async function useFile(...script: Respond[]) {
    const { requests } = await mockServer(...script)
    const folder = await temporaryFolder('credentials')
    onTestFinished(folder.remove)
    const path = join(folder.path, 'file')
    vi.stubEnv('AWS_ACCESS_KEY_ID', '')
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', '')
    vi.stubEnv(variable, path)
    return {
      write: (key: string, more = '') =>
        writeFileSync(
          path,
          `[default]\naws_access_key_id=${key}\naws_secret_access_key=secret\n${more}`,
        ),
      remove: folder.remove,
      usedKeys: () =>
        requests.map(({ headers }) => /=(\w+)\//.exec(`${headers.authorization}`)?.[1]),
    }
  }

  test('is read again when a request is denied, which then succeeds', async () => {
    const { write, usedKeys } = await useFile(succeed(), fail(403, 'InvalidAccessKeyId'), succeed())
    write('FIRST')
    const target = await open()
    await target.get('a')
    write('SECOND')
    await target.put('a', Buffer.of(1))
    await target.get('a')
    expect(usedKeys()).toEqual(['FIRST', 'FIRST', 'SECOND', 'SECOND'])
  })

  test('stays in use if a denial, such as that of a deletion, finds no other', async () => {
    const { write, remove, usedKeys } = await useFile(
      succeed(),
      fail(403, 'AccessDenied'),
      succeed(),
    )
    write('FIRST')
    const target = await open()
    await target.get('a')
    await remove()
    await expect(target.delete('a')).rejects.toThrow('access denied')
    await target.put('a', Buffer.of(1))
    expect(usedKeys()).toEqual(['FIRST', 'FIRST', 'FIRST'])
  })

  test('is found after it was missing or revoked, and is not retried while unchanged', async () => {
    const { write, usedKeys } = await useFile(
      fail(403, 'InvalidAccessKeyId'),
      fail(400, 'ExpiredToken'),
      succeed(),
    )
    const target = await open()
    await expect(target.get('a')).rejects.toThrow('cannot get AWS credentials')
    write('FIRST')
    await expect(target.get('a')).rejects.toThrow('the access key is unknown')
    write('SECOND')
    await target.get('a')
    expect(usedKeys()).toEqual(['FIRST', 'FIRST', 'SECOND'])
  })

  test('is read again if it is the source of a role', async () => {
    const assumed = succeed(`<AssumeRoleResponse><AssumeRoleResult><Credentials>
      <AccessKeyId>ROLE</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
      </Credentials></AssumeRoleResult></AssumeRoleResponse>`)
    const { write, usedKeys } = await useFile(fail(403, 'InvalidClientTokenId'), assumed, succeed())
    const section = variable === 'AWS_CONFIG_FILE' ? 'profile backup' : 'backup'
    const role = `[${section}]\nrole_arn=arn:aws:iam::123456789012:role/backup\nsource_profile=default`
    vi.stubEnv('AWS_PROFILE', 'backup')
    vi.stubEnv('AWS_REGION', 'us-east-1')
    write('FIRST', role)
    const target = await open()
    await expect(target.get('a')).rejects.toThrow('cannot get AWS credentials')
    write('SECOND', role)
    await target.get('a')
    expect(usedKeys()).toEqual(['FIRST', 'SECOND', 'ROLE'])
  })
})

describe('a web identity token', () => {
  async function useToken(...script: Respond[]) {
    const server = await mockServer(...script)
    const folder = await temporaryFolder('token')
    onTestFinished(folder.remove)
    const path = join(folder.path, 'token')
    writeFileSync(path, 'first-jwt')
    vi.stubEnv('AWS_ACCESS_KEY_ID', '')
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', '')
    vi.stubEnv('AWS_ENDPOINT_URL_STS', server.endpoint)
    vi.stubEnv('AWS_WEB_IDENTITY_TOKEN_FILE', path)
    vi.stubEnv('AWS_ROLE_ARN', 'arn:aws:iam::123456789012:role/backup')
    return { ...server, path }
  }

  const credentials = (key: string, expiration: string) =>
    succeed(`<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
      <AccessKeyId>${key}</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
      <SessionToken>session</SessionToken><Expiration>${expiration}</Expiration>
      </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)

  test('is exchanged for credentials, and read again when they expire', async () => {
    const inHours = (hours: number) => new Date(Date.now() + hours * 3_600_000).toISOString()
    const { requests, path } = await useToken(
      credentials('FIRST', inHours(1)),
      succeed(),
      credentials('SECOND', inHours(3)),
      succeed(),
    )
    const target = await open()
    await target.get('a')
    writeFileSync(path, 'second-jwt')
    vi.setSystemTime(inHours(2))
    onTestFinished(() => void vi.useRealTimers())
    await target.get('a')
    const seen = requests.map(
      ({ body, headers }) => /\w+-jwt|FIRST|SECOND/.exec(body + headers.authorization)?.[0],
    )
    expect(seen).toEqual(['first-jwt', 'FIRST', 'second-jwt', 'SECOND'])
  })

  test('that is rejected or missing is reported, but not printed', async () => {
    const { path } = await useToken(fail(400, 'InvalidIdentityToken'))
    const error = await failureOf((await open()).size('a'))
    expect(error).toMatchObject({
      code: 'backup-denied',
      message: expect.stringContaining('token is invalid'),
    })
    expect(inspect(error)).not.toContain('first-jwt')
    vi.stubEnv('AWS_WEB_IDENTITY_TOKEN_FILE', `${path}.missing`)
    await expect((await open()).size('a')).rejects.toThrow('cannot read the token file (ENOENT)')
    vi.stubEnv('AWS_WEB_IDENTITY_TOKEN_FILE', '')
    await expect((await open()).size('a')).rejects.toThrow('set AWS_ACCESS_KEY_ID')
  })
})
