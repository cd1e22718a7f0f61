import { Metadata } from '@grpc/grpc-js'
import * as fc from 'fast-check'
import protobuf from 'protobufjs'
import { expect, test } from 'vitest'
import type { Codec } from '../../../src/base/encoding/bytes.js'
import { PeerService } from '../../../src/consensus/peers/generated/services.js'
import { callMetadata } from '../../../src/consensus/peers/handshake.js'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import {
  ForwardedRequest,
  PeerMessage,
  PeerSnapshotHeader,
  ProcessRequest,
} from '../../../src/wire/index.js'
import { damagedMessage } from '../../api/grpc/fuzz/random-message.js'
import { cases } from '../../support/effort.js'
import { RawClient } from '../../support/raw-client.js'
import { protoDirectory } from '../../support/reflection.js'
import { bytes } from '../../support/requests.js'
import { serveMember } from '../../support/served-member.js'
import { bytesField, varintField } from '../../support/wire-bytes.js'

type Call = readonly [method: keyof typeof PeerService, messages: readonly Buffer[]]

const asTheyAre = { name: '', encode: (each: Buffer) => each, decode: (each: Buffer) => each }

const root = new protobuf.Root()
root.resolvePath = (_origin, target) => `${protoDirectory}/${target}`
root.loadSync(['metastore/v1/peer.proto', 'metastore/v1/request.proto']).resolveAll()

function damaged(name: string): fc.Arbitrary<Buffer> {
  return damagedMessage(root.lookupType(`metastore.v1.${name}`))
}

/** Accepts input that is undecodable or harmless. */
function harmless<T>(codec: Codec<T>, isHarmless: (message: T) => boolean) {
  return (message: Buffer): boolean => {
    try {
      return isHarmless(codec.decode(message))
    } catch {
      return true
    }
  }
}

/**
 * Generates corrupt RPCs, and RPCs with a valid group ID whose contents reach the leader. Members
 * trust each other, so none claims a later term, adds a voter, reports lost writes or accepts entries
 * that the leader lacks, which the leader would correctly act on.
 */
function callsTo(groupId: bigint, term: number): fc.Arbitrary<Call> {
  const inGroup = (id: bigint) => (inner: Buffer) =>
    Buffer.concat([varintField(1, id), bytesField(2, inner)])
  const isNotLater = (message: { readonly term: number }) => message.term <= term
  const isNotAhead = ({ appendResponse: response }) =>
    response === undefined || response.reject || response.matchIndex <= 1
  const batch = damaged('PeerMessage')
    .map((message) => Buffer.concat([varintField(1, term), message]))
    .filter(harmless(PeerMessage, isNotLater))
    .filter(harmless(PeerMessage, isNotAhead))
    .map((message) => bytesField(1, inGroup(groupId)(message)))
  const header = damaged('PeerSnapshotHeader')
    .map((fields) => Buffer.concat([varintField(1, groupId), varintField(2, term), fields]))
    .filter(harmless(PeerSnapshotHeader, isNotLater))
    .map((fields) => bytesField(1, fields))
  const forwarded = damaged('ForwardedRequest').filter(
    harmless(ForwardedRequest, ({ memberChange }) => memberChange?.add?.isLearner !== false),
  )
  const processRequest = damaged('ProcessRequest').filter(
    harmless(ProcessRequest, ({ takenPart }) => !takenPart?.introduction?.youAreOverruled),
  )
  const piece = damaged('PeerSnapshotPiece')
  const call = (method: Call[0], ...messages: fc.Arbitrary<Buffer>[]) =>
    fc.tuple(fc.constant(method), fc.tuple(...messages))
  return fc.oneof(
    call('exchange', damaged('PeerBatch')),
    call('exchange', batch, batch, batch),
    call('ask', damaged('PeerRequest')),
    call('ask', forwarded.map(inGroup(groupId))),
    call('ask', processRequest.map(inGroup(0n))),
    call('sendSnapshot', piece),
    call('sendSnapshot', header, piece, piece),
    call('tunnel', damaged('PeerTunnelData'), damaged('PeerTunnelData')),
    call('describe', damaged('PeerClusterRequest')),
  )
}

test('corrupt and nonsensical peer RPCs terminate without affecting the leader or its data', async () => {
  const endpoint = `127.0.0.1:${await freePort()}`
  await using served = await serveMember(
    '--listen-client-urls',
    'http://127.0.0.1:0',
    '--listen-peer-urls',
    `http://${endpoint}`,
  )
  const { store } = served.member
  const peerUrls = ['http://127.0.0.1:1']
  const { member: peer } = await store.cluster.addMember({ peerUrls, isLearner: true })
  await store.leaseGrant({ id: 5n, ttl: 100_000 })
  await store.put({ key: bytes('a'), lease: 5n })
  const { hash } = await store.hash()
  const { clusterId, memberId, raftTerm } = store.header()
  const caller = {
    clusterId,
    memberId: peer?.id ?? 0n,
    ownUrls: () => peerUrls,
    directoryId: () => 0n,
  }
  const metadata = Metadata.fromHttp2Headers(callMetadata(caller, memberId))
  const client = new RawClient(endpoint)
  const answered = new Set<string>()
  const property = fc.property(callsTo(clusterId, raftTerm), async ([method, messages]) => {
    const stream = client.open(
      { ...PeerService[method], request: asTheyAre, response: asTheyAre },
      metadata,
    )
    for (const message of messages) stream.send(message)
    stream.end()
    expect(await stream.until(() => stream.ended !== undefined)).toBe(true)
    if (stream.ended?.code === 'OK') answered.add(method)
    expect(store.getRaftStatus()).toMatchObject({ state: 'leader', term: raftTerm })
  })
  // All cases share one member, so shrinking would run against the state left by the failure.
  await fc
    .assert(property, { numRuns: cases(1000), endOnFailure: true })
    .finally(() => client.close())
  expect(answered).toEqual(new Set(Object.keys(PeerService)))
  expect(
    served.lines.filter(({ level, message }) => level === 'error' || /failed/.test(message)),
  ).toEqual([])
  expect((await store.hash()).hash).toBe(hash)
  await store.put({ key: bytes('b') })
})
