import { describe, expect, test } from 'vitest'
import { errorCatalogue } from '../../../src/base/errors/error-catalogue.js'
import { hostKinds } from '../../support/hosts.js'
import type { Failure } from '../../support/raw-client.js'
import { bytes } from '../../support/requests.js'
import { errorTable } from './error-table.js'
import { all, key, stream } from './failing-calls.js'
import { failingMembers } from './failing-members.js'
import { serveStore } from './served-store.js'
import { wrongRequests } from './wrong-requests.js'

describe('error table', () => {
  test('has a test case or an exemption for every row', () => {
    expect(new Set(errorTable.map(({ text }) => text)).size).toBe(64)
    const provoked = [...Object.keys(wrongRequests), ...Object.keys(failingMembers)].sort()
    const here = errorTable.filter(({ elsewhere }) => elsewhere === undefined)
    expect(provoked).toEqual(here.map(({ text }) => text).sort())
  })

  test('lists every etcd error in the catalogue', () => {
    const texts = new Set(errorTable.map(({ text }) => `etcdserver: ${text}`))
    const known = Object.values(errorCatalogue).map(({ message }) => message)
    const missing = known.filter((text) => text.startsWith('etcdserver:') && !texts.has(text))
    expect(missing).toEqual([])
  })
})

describe.each(hostKinds)('errors on the %s host', (host) => {
  const expected = (text: string): Failure => ({
    code: errorTable.find((row) => row.text === text)?.status ?? 'no such row',
    message: `etcdserver: ${text}`,
  })

  test.each(Object.entries(wrongRequests))('invalid request: %s', async (text, calls) => {
    await using member = await serveStore({ host })
    await member.store.leaseGrant({ id: 7n, ttl: 60 })
    for (const value of ['1', '2', '3']) await member.store.put({ key, value: bytes(value) })
    await member.store.compact({ revision: 3 })
    const failures = await all(member, calls)
    expect(failures).toEqual(calls.map(() => expected(text)))
    expect((await member.store.range({ key })).header?.revision).toBe(4)
  })

  test.each(Object.entries(failingMembers))('failing member: %s', async (text, provoke) => {
    const failures = await provoke(host)
    expect(failures).toEqual(failures.map(() => expected(text)))
    expect(failures.length).toBeGreaterThan(0)
  })

  test('a streamed range with a revision filter is unimplemented', async () => {
    await using member = await serveStore({ host })
    expect((await stream({ minModRevision: 1 })(member)).code).toBe('UNIMPLEMENTED')
  })
})
