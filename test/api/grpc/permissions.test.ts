import { expect, test } from 'vitest'
import { allowedCallers } from '../../../src/api/grpc/permissions.js'
import * as services from '../../../src/wire/generated/services.js'

test('every method has an access rule', () => {
  const paths = Object.values(services).flatMap((service) =>
    Object.values(service).map(({ path }) => path),
  )
  expect(paths.length).toBeGreaterThan(40)
  expect(paths.filter((path) => allowedCallers(path) === undefined)).toEqual([])
})

test('unlisted methods require root', () => {
  expect(allowedCallers('/etcdserverpb.Future/Call')).toBeUndefined()
  expect(allowedCallers('/etcdserverpb.Maintenance/Future')).toBe('root')
})
