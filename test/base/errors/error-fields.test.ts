import { expect, test } from 'vitest'
import { errorCatalogue } from '../../../src/base/errors/error-catalogue.js'
import { decodeFields, encodeFields } from '../../../src/base/errors/error-fields.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { errorOf } from '../../../src/client/transport/open-call.js'
import { identifyCaller } from '../../../src/consensus/peers/handshake.js'
import { advise } from '../../../src/domain/remedies/advise.js'
import { requireRecordedUrls } from '../../../src/store/membership/replacement-urls.js'
import { requireUnskipped } from '../../../src/store/mvcc/reads/differences.js'
import { violationError } from '../../../src/store/rules/rule-errors.js'
import { Producers } from '../../../src/topics/partitions/records/producers.js'
import { CallError } from '../../../src/ui/base/server.js'

test('fields are encoded as printable ASCII', () => {
  const fields = { violations: ['é\n\x7f😀\ud800', ', "%'], hasMoved: false, expectedSequence: 0 }
  expect(encodeFields(fields)).toMatch(/^[ -~]+$/)
  expect(decodeFields(encodeFields(fields))).toStrictEqual(fields)
})

test('malformed fields and those of a later release are dropped', () => {
  for (const text of [undefined, '', '{', 'null', '7']) expect(decodeFields(text)).toBeUndefined()
  const text =
    '{"later":1,"expectedSequence":"1","skipped":{"last":1},"violations":[1],"hasMoved":true}'
  expect(decodeFields(text)).toStrictEqual({ hasMoved: true })
})

test('an error keeps the fields of its cause only if the code is the same', () => {
  const cause = new MetastoreError('permission-denied', 'no', { fields: { hasMoved: true } })
  expect(new MetastoreError(cause.code, 'reworded', { cause }).fields).toEqual(cause.fields)
  expect(new MetastoreError('no-leader', 'other', { cause }).fields).toBeUndefined()
})

function thrownBy(action: () => unknown): MetastoreError {
  try {
    return action()
  } catch (error) {
    return error
  }
}

const gaps = { skips: () => true, lastWritten: () => 5, ceiling: () => 90 }
const skipped = thrownBy(() => requireUnskipped(7, { gaps }))
const ids = { 'metastore-cluster-id': '1', 'metastore-from-member': '2' }
const context = { metadata: (key) => ids[key]?.padStart(16, '0') }
const misdirected = thrownBy(() =>
  identifyCaller(context, { clusterId: 1n, memberId: 4n }, { isRemoved: () => true }),
)
const members = [{ id: 1n, name: 'a', peerUrls: ['http://old:1'] }]
const moved = thrownBy(() =>
  requireRecordedUrls(members, { replaces: 'a', peerUrls: ['http://new:1'] }),
)
const verdict = { violations: [{ message: 'a is bad' }, { message: 'b is bad' }], count: 2 }
const violation = (isStored) =>
  violationError({ prefix: 'p/', verdict, isStored, mayRead: () => true })

// The patterns are those of 0.11.0's members and clients. Its web UI's is in json-errors.test.ts.
test.each([
  [/expected 0$/, new Producers().add({ producerId: 7n, sequence: 1 }, 0), { expectedSequence: 0 }],
  [/member update/, moved, { hasMoved: true }],
  [
    /^another member has this address, and the caller was removed$/,
    misdirected,
    { isCallerRemoved: true },
  ],
  [
    /a recovery skipped revision 7: the history continues from 5 at 90/,
    skipped,
    { skipped: { last: 5, next: 90 } },
  ],
  [/^[^"]*"p\/": a is bad; b is bad$/, violation(true), { violations: ['a is bad', 'b is bad'] }],
  [/^the settings would not match the schema/, violation(false), undefined],
])('0.11.0 can still match %s', (pattern, { message, fields }, expected) => {
  expect(message).toMatch(pattern)
  expect(fields).toEqual(expected)
})

test('0.11.0 still tells a moved member from a new one by the remedy', () => {
  expect(advise('move-peer-host', { id: '1', urls: 'URL' })).toContain('member update')
  expect(advise('add-peer-host') + advise('name-peer-certificates')).not.toContain('member update')
})

test('the default messages that identify a rejection between members stay the same', () => {
  const codes = ['cluster-mismatch', 'member-mismatch', 'member-removed']
  expect(codes.map((code) => errorCatalogue[code].message)).toEqual([
    'etcdserver: cluster ID mismatch',
    'member ID mismatch',
    'the member has been permanently removed from the cluster',
  ])
})

test('clients recognize a skipped revision in the text of 0.11.0', () => {
  const message = `${errorCatalogue.compacted.message}: a recovery skipped revision 7: the history continues from 5 at 90`
  expect(errorOf({ code: 11, message, errorCode: 'compacted' }).fields).toEqual(skipped.fields)
  expect(new CallError(11, message).fields).toEqual(skipped.fields)
  expect(errorOf({ code: 11, message: errorCatalogue.compacted.message }).fields).toBeUndefined()
})
