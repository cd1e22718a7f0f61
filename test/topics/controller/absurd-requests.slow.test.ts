import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { MethodDescriptor } from '../../../src/net/rpc/method.js'
import { TopicsService } from '../../../src/wire/generated/services.js'
import { damagedMessage } from '../../api/grpc/fuzz/random-message.js'
import { cases } from '../../support/effort.js'
import { nameOf, services } from '../../support/reflection.js'
import { TopicsCluster } from './topics-cluster.js'

const types = new Map(
  services
    .filter((service) => nameOf(service) === 'metastore.v1.Topics')
    .flatMap(({ methodsArray }) => methodsArray)
    .map(({ name, resolvedRequestType }) => [name, resolvedRequestType]),
)
// A random number could match the topic's ID and delete it.
const calls = Object.values(TopicsService)
  .filter(({ kind, path }) => kind === 'unary' && path !== TopicsService.deleteTopic.path)
  .map((method) => {
    const type = types.get(method.path.slice(method.path.lastIndexOf('/') + 1))
    if (type == null) throw new Error(`${method.path} takes nothing`)
    return damagedMessage(type).map((message) => ({ method, message }))
  })

test('rejects malformed topic requests without side effects', async () => {
  await using cluster = await TopicsCluster.create(1)
  const a = cluster.at('a')
  await a.create('orders', 1, 1)
  await a.append('orders', 0, 'kept')
  await fc.assert(
    fc.property(fc.oneof(...calls), async ({ method, message }) => {
      const encoded = { name: '', encode: () => message, decode: (bytes: Buffer) => bytes }
      const raw = { ...method, request: encoded } as MethodDescriptor<unknown, unknown>
      const result = await a.raw.unary(raw, undefined)
      if ('failure' in result) expect(result.failure.code).not.toBe('UNKNOWN')
    }),
    { numRuns: cases(1000) },
  )
  expect(await a.read('orders', 0)).toEqual(['kept'])
})
