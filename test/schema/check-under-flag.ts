// Runs checks in a process of its own, so that a test can set V8's flags. Prints each outcome.

import { workerChecker } from '../../src/schema/worker-checker.js'
import { checkOf } from './checks.js'

const checker = workerChecker({ totalBytes: 64 * 2 ** 20, maxHeapBytes: 2 ** 32 })
const names = (count: number, schema: object) =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`p${index}`, schema]))
// Ajv inlines each reference, which no estimate of the settings foresees.
const inflating = {
  $defs: { part: { properties: names(300, { type: 'string' }) } },
  properties: names(300, { $ref: '#/$defs/part' }),
}
const list = checkOf({}, { a: JSON.stringify(Array(150_000).fill({})) })
for (const check of [checkOf(inflating), list, list]) {
  const outcome = await checker.check(check).catch(String)
  console.log(typeof outcome === 'string' ? outcome : outcome.count)
}
await checker.close()
