import * as fc from 'fast-check'
import type protobuf from 'protobufjs'
import { expect, test } from 'vitest'
import { smallRequestBytes } from '../../../src/net/rpc/requests/request-limits.js'
import {
  AuthService,
  ServerReflectionV1alphaService,
  ServerReflectionV1Service,
} from '../../../src/wire/generated/services.js'
import { AuthenticateRequest, AuthenticateResponse } from '../../../src/wire/index.js'
import { cases } from '../../support/effort.js'
import { nameOf, services } from '../../support/reflection.js'
import { bytesField, varintField } from '../../support/wire-bytes.js'
import { FuzzedMember } from './fuzz/fuzzed-member.js'
import { plainForm } from './fuzz/plain-form.js'
import { damagedMessage } from './fuzz/random-message.js'
import { serveMember } from './member.js'

interface Call {
  readonly path: string
  readonly type: protobuf.Type
  readonly message: Buffer
}

// Reflection reads files in real time, and Topics needs brokers. Topics and Peer have their own
// tests.
const methods = services
  .filter((service) => !/^metastore.v1.(Peer|Topics)|^grpc.reflection/.test(nameOf(service)))
  .flatMap((service) =>
    service.methodsArray.map(({ name, resolvedRequestType }) => {
      if (resolvedRequestType === null) throw new Error(`${name} takes nothing`)
      return { path: `/${nameOf(service)}/${name}`, type: resolvedRequestType }
    }),
  )

const callsEach = 50
const calls: fc.Arbitrary<readonly Call[]> = fc.array(
  fc.oneof(
    ...methods.map(({ path, type }) =>
      damagedMessage(type).map((message) => ({ path, type, message })),
    ),
  ),
  { minLength: callsEach, maxLength: callsEach },
)

/** Requests that set up the initial state. */
const beginning: readonly (readonly [path: string, ...fields: Buffer[]])[] = [
  ['/etcdserverpb.KV/Put', text(1, 'a'), text(2, '1')],
  ['/etcdserverpb.Lease/LeaseGrant', varintField(1, 1000), varintField(2, 5)],
  ['/etcdserverpb.KV/Put', text(1, 'b'), text(2, '2'), varintField(3, 5)],
  ['/etcdserverpb.Auth/UserAdd', text(1, 'root'), text(2, 'a')],
  ['/etcdserverpb.Auth/UserGrantRole', text(1, 'root'), text(2, 'root')],
]

test('malformed and extreme requests are rejected or treated like their canonical form', async () => {
  await fc.assert(
    fc.property(calls, async (list) => {
      await using member = await FuzzedMember.open()
      await using twin = await FuzzedMember.open()
      for (const [path, ...fields] of beginning) {
        const message = Buffer.concat(fields)
        await twin.call(path, message)
        expect((await member.call(path, message)).status.code).toBe(0)
      }
      await member.hash()
      for (const call of list) await check(call, member, twin)
      expect(await twin.hash()).toBe(member.lastHash)
      expect(member.faults).toEqual([])
      expect(member.leftovers).toEqual({ streams: 0, watchers: 0, behind: 0, calls: 0 })
    }),
    { numRuns: cases(200) },
  )
})

test('reflection handles malformed and extreme requests', async () => {
  await using member = await serveMember()
  const type = services.flatMap((service) =>
    service.methodsArray.filter(({ name }) => name === 'ServerReflectionInfo'),
  )[0]?.resolvedRequestType as protobuf.Type
  const methods = [ServerReflectionV1Service, ServerReflectionV1alphaService]
  await fc.assert(
    fc.property(damagedMessage(type), fc.constantFrom(...methods), async (message, each) => {
      const stream = member.client.open({ ...each.serverReflectionInfo, request: asTheyAre })
      stream.send(message)
      await stream.until(() => stream.received.length > 0)
      const isAnswered = plainForm(type, message) !== undefined
      expect([stream.received.length, stream.ended?.code]).toEqual(
        isAnswered ? [1, undefined] : [0, 'INTERNAL'],
      )
      stream.cancel()
    }),
    { numRuns: cases(1000) },
  )
  expect(member.logged).toEqual([])
})

const asTheyAre = { name: '', encode: (bytes: Buffer) => bytes, decode: (bytes: Buffer) => bytes }

async function check(call: Call, member: FuzzedMember, twin: FuzzedMember): Promise<void> {
  const { path, type, message } = call
  const plain = plainForm(type, message)
  const before = member.lastHash
  const answer = await member.call(path, message)
  const what = `${path} of ${message.toString('hex')}`
  // Without valid credentials, a large request is rejected before decoding, even if its canonical
  // form is small.
  const isUndecoded =
    message.length > smallRequestBytes &&
    /user name is empty|invalid auth token/.test(answer.status.message)
  const equivalent = isUndecoded ? message : (plain ?? message)
  expect({ what, ...answer }).toEqual({ what, ...(await twin.call(path, equivalent)) })
  const { code } = answer.status
  if (plain === undefined) expect(code > 0, what).toBe(true)
  const after = await member.hash()
  if (code !== 0 && !waits(path)) expect(after, what).toBe(before)
  if (path === AuthService.authEnable.path && code === 0) {
    for (const each of [member, twin]) await logIn(each)
  }
}

/** Blocking methods write a queue key before waiting and delete it on cancellation. */
function waits(path: string): boolean {
  return path.endsWith('/Lock') || path.endsWith('/Campaign')
}

async function logIn(member: FuzzedMember): Promise<void> {
  const request = AuthenticateRequest.encode({ name: 'root', password: 'a' })
  const { responses } = await member.call(AuthService.authenticate.path, request)
  member.token = responses[0] && AuthenticateResponse.decode(responses[0]).token
}

function text(id: number, value: string): Buffer {
  return bytesField(id, Buffer.from(value))
}
