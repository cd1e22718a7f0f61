import * as v from 'valibot'
import { expect, onTestFinished, test } from 'vitest'
import { waitFor } from '../../support/wait-for.js'

export const Pool = v.object({ pool: v.number() })
export const quickly = {
  report: 'instances/',
  rolling: { ready: () => true, bakeTimeMs: 0 },
  onError: () => {},
}

/** The behavior of `rolling` that depends on the server. */
export function testRollingCases(clientOf) {
  test('rolling instances stop a bad change, start without it, and take the next', async () => {
    const client = clientOf().namespace('rolling/')
    const seen: number[] = []
    async function start() {
      const config = await client.config('app/', Pool, quickly)
      onTestFinished(() => config.close())
      return config.on('change', ({ value }) => {
        seen.push(value.pool)
        if (value.pool === 0) throw new Error('the pool is empty')
      })
    }
    await client.put('app/pool', '10')
    const configs = [await start(), await start()]
    const revision = await client.put('app/pool', '0')
    await waitFor('the rejection', () => configs.every(({ error }) => error?.revision === revision))
    configs.push(await start())
    expect(configs.map(({ value }) => value.pool)).toEqual([10, 10, 10])
    await client.put('app/pool', '20')
    await waitFor('the next change', () => configs.every(({ value }) => value.pool === 20))
    expect(seen).toEqual([0, 10, 20, 20, 20])
  })
}
