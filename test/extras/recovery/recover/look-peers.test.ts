import { expect, test } from 'vitest'
import { DescribeError, peerTooOld } from '../../../../src/consensus/peers/index.js'
import { queryPeers } from '../../../../src/extras/recovery/recover/look-peers.js'

const url = 'http://b:2380'

function queryFailing(reason: string) {
  const describer = { describe: () => Promise.reject(new DescribeError(url, reason)), close() {} }
  const stored = { local: { kind: 'empty' }, peerUrls: ['http://a:2380'] }
  return queryPeers({ initialCluster: [{ name: 'b', peerUrls: [url] }] }, stored, () => describer)
}

test('a running peer that is too old stops a recovery, and one that is down does not', async () => {
  await expect(queryFailing(peerTooOld)).rejects.toThrow(`${url}: ${peerTooOld}`)
  expect(await queryFailing('connection refused')).toMatchObject([{ kind: 'unreachable' }])
})
