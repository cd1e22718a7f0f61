import { expect, test } from 'vitest'
import {
  bootstrapCommand,
  recordedBootstrap,
} from '../../../src/store/membership/bootstrap-record.js'
import { PublishMember } from '../../../src/wire/index.js'

test.each([
  [1, ['a1', 'b2', 'c3'], undefined],
  [2, ['a1', 'b2', 'c3', '2'], 'withRetention'],
  [3, ['a1', 'b2', 'c3', '3'], 'always'],
])('format %i is read and written as released', (_, fields, compactsEarly) => {
  const peerUrls = fields.map((hex) => hex.padStart(16, '0'))
  const row = PublishMember.encode(PublishMember.create({ memberId: 0n, peerUrls }))
  const record = { memberId: 0xa1n, directoryId: 0xb2n, restoredHash: 0xc3, compactsEarly }
  expect(recordedBootstrap({ get: () => row })).toEqual(record)
  expect(PublishMember.encode(bootstrapCommand(record))).toEqual(row)
})
