import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { apiPage, apiPagePath } from '../../scripts/generate/api-page.js'

const page = apiPage()
const section = (name: string) => page.split(/^#+ /m).find((text) => text.startsWith(`${name}\n`))

test('the API reference is up to date (run `npm run generate`)', () => {
  expect(readFileSync(join(import.meta.dirname, '..', '..', apiPagePath), 'utf8')).toBe(page)
})

test('it omits internal and private members, and constructors that are not exported', () => {
  expect(section('Metastore')).toContain('- `static create(')
  expect(section('Metastore')).not.toMatch(/static start|replicatedStore|`#/)
  expect(section('CallOptions')).not.toContain('caller')
  expect(section('MetastoreError')).toContain('constructor(')
  expect(section('Client')).not.toContain('constructor(')
})

test('it lists inherited members, and uses the exported names of types', () => {
  expect(section('Store')).toContain('- `defragment(')
  expect(section('Store')).toContain('`watch(sink: WatchSink): WatchStream`')
  expect(section('Store')).not.toContain('prefixSizes')
})

test('it shows signatures without compatibility helpers', () => {
  expect(section('Client')).toContain('WithPrevious): Promise<PutResult<Value>>`')
  expect(section('LoggerOption')).toContain('Logger | ConsoleLike | PinoLike')
  expect(page).not.toMatch(/PinoOverloads|<_/)
})
