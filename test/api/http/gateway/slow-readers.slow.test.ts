import { once } from 'node:events'
import { connect } from 'node:http2'
import { json } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { bytes } from '../../../support/requests.js'
import { serveMember } from '../../../support/served-member.js'

test('a paused JSON reader holds a part of its range, and then gets all of it', async () => {
  await using served = await serveMember('--listen-client-urls', 'http://127.0.0.1:0')
  const { store } = served.member
  const values = Array.from({ length: 200 }, (_, at) =>
    `${at}é`.repeat(at % 20 === 0 ? 50_000 : 2000),
  )
  await Promise.all(
    values.map((value, at) => store.put({ key: bytes(`k${100 + at}`), value: Buffer.from(value) })),
  )
  const session = connect(served.url).on('error', () => {})
  onTestFinished(() => session.destroy())
  const stream = session.request({ ':method': 'POST', ':path': '/v3/kv/range?utf8=1' })
  await once(stream.end('{"key":"k","range_end":"l"}'), 'response')
  await expect.poll(() => store.budget.used).toBeLessThan(600_000)
  await store.deleteRange({ key: bytes('k'), rangeEnd: bytes('l') })
  const { kvs, count } = await json(stream)
  expect([count, kvs.map(({ value }) => value)]).toEqual(['200', values])
  await expect.poll(() => store.budget.used).toBe(0)
})
