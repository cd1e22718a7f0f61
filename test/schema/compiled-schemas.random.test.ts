import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { CompiledSchemas } from '../../src/schema/compiled-schemas.js'
import { unlimitedRoom } from '../../src/schema/kept-settings.js'
import { cases } from '../support/effort.js'
import { checkOf } from './checks.js'

const $schema = 'http://json-schema.org/draft-07/schema#'
const capacityBytes = 20 * 2 ** 20
const use = fc.record({
  number: fc.noBias(fc.nat(49)),
  isNew: fc.constantFrom(false, false, false, true),
  settingsBytes: fc.constantFrom(0, 0, 0, capacityBytes),
})

test('each schema gets its own validator, whatever was evicted or replaced', async () => {
  const compiled = new CompiledSchemas({ ...unlimitedRoom, capacityBytes })
  const property = fc.asyncProperty(use, async ({ number, isNew, settingsBytes }) => {
    const target = { ...checkOf({ $schema, properties: { n: { const: number } } }), isNew }
    const validate = await compiled.validatorOf(target, settingsBytes)
    expect([validate({ n: number }), validate({ n: number + 1 })]).toEqual([true, false])
  })
  await fc.assert(property, { numRuns: cases(100) })
})
