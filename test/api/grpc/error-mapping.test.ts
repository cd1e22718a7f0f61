import { status } from '@grpc/grpc-js'
import { describe, expect, onTestFinished, test } from 'vitest'
import { statusNumbers } from '../../../src/api/grpc/error-mapping.js'
import { type ErrorCode, errorCatalogue } from '../../../src/base/errors/error-catalogue.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { connectStore } from '../../../src/client/index.js'
import { KvService, WatchService } from '../../../src/wire/generated/services.js'
import { PutRequest, RangeRequest } from '../../../src/wire/index.js'
import { type ServedMember, serveMember } from './member.js'

const codes = Object.keys(errorCatalogue) as ErrorCode[]

async function failureOfPut(member: ServedMember, thrown: unknown): Promise<unknown> {
  member.store.failure = thrown
  const answer = await member.client.unary(KvService.put, PutRequest.create())
  return 'failure' in answer ? answer.failure : 'no failure'
}

describe('store errors', () => {
  test('every catalogue error reaches the client with its status and exact text', async () => {
    await using member = await serveMember()
    for (const code of codes) {
      const { status: name, message } = errorCatalogue[code]
      const sent = code === 'too-many-requests' ? 'Unknown' : name
      member.store.failure = new MetastoreError(code)
      // A read, because writes never get some of these statuses: see write-outcomes.slow.test.ts.
      expect(await member.client.unary(KvService.range, RangeRequest.create())).toEqual({
        failure: { code: status[statusNumbers[sent]], message },
      })
    }
  })

  test('status codes match gRPC numbering', () => {
    for (const [name, number] of Object.entries(statusNumbers)) {
      const grpcName = name.replace(/(?<=[a-z])(?=[A-Z])/g, '_').toUpperCase()
      expect(status[number]).toBe(grpcName === 'CANCELED' ? 'CANCELLED' : grpcName)
    }
  })

  test('a custom message replaces the default message', async () => {
    await using member = await serveMember()
    const error = new MetastoreError('data-corrupt', 'row 7 is damaged')
    expect(await failureOfPut(member, error)).toEqual({
      code: 'DATA_LOSS',
      message: 'row 7 is damaged',
    })
  })

  test('fields reach the client, with any message', async () => {
    await using member = await serveMember()
    const store = connectStore([member.endpoint], {})
    onTestFinished(() => store.close())
    const fields = { violations: ['é, "%', 'b'] }
    for (const message of ['reworded', errorCatalogue['schema-violation'].message]) {
      member.store.failure = new MetastoreError('schema-violation', message, { fields })
      const range = store.range({ key: Buffer.from('k') })
      await expect(range).rejects.toMatchObject({ code: 'schema-violation', message, fields })
    }
  })

  test('any other error is logged and sent as Unknown with its message', async () => {
    await using member = await serveMember()
    const error = new TypeError('cannot read it')
    expect(await failureOfPut(member, error)).toEqual({
      code: 'UNKNOWN',
      message: 'cannot read it',
    })
    expect(member.logged).toEqual([error])
  })

  test('server errors are logged and client errors are not', async () => {
    await using member = await serveMember()
    const diskError = new MetastoreError('disk-failed')
    await failureOfPut(member, diskError)
    await failureOfPut(member, new MetastoreError('key-not-provided'))
    expect(member.logged).toEqual([diskError])
  })

  test('a stream fails with the same status', async () => {
    await using member = await serveMember()
    member.store.failure = new MetastoreError('server-stopped')
    const stream = member.client.open(WatchService.watch)
    await stream.until(() => stream.ended !== undefined)
    expect(stream.ended).toEqual({ code: 'UNAVAILABLE', message: 'etcdserver: server stopped' })
  })
})
