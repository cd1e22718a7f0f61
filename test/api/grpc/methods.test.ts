import { expect, test } from 'vitest'
import { memberServices } from '../../../src/api/grpc/index.js'
import { methodRows } from '../../../src/wire/methods.js'
import { FakeStore, ManualClock } from './fake-store.js'

test('every method has exactly one handler', () => {
  const { routes } = memberServices({
    store: new FakeStore(),
    clock: new ManualClock(),
    versions: { api: '3.7.1', storage: '3.7.0' },
    electionTimeoutMs: 1000,
    statuses: {} as never,
    topics: {} as never,
  })
  expect(routes.map(({ method }) => method.path).sort()).toEqual([...methodRows.keys()].sort())
})

test('no two methods share a JSON route or an embedded name', () => {
  const names = [...methodRows.values()].flatMap(({ routes, embedded }) => [
    ...routes.map((route) => `/v3/${route}`),
    ...(embedded === undefined ? [] : [embedded]),
  ])
  expect(names).toEqual([...new Set(names)])
})
