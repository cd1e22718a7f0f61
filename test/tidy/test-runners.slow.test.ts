import { expect, test } from 'vitest'
import { freeNames, readSources } from './source-tree.js'

/** Everything that can run inside a user's test runner. */
const sources = readSources('src').filter(({ path }) => !path.startsWith('src/ui/'))

test('built-in types are checked with base/realm.ts, which works in the Jest sandbox', () => {
  const builtIn =
    /(?:\binstanceof |\bv\.instance\()((?:Type|Range|Syntax|Aggregate)?Error|DOMException|Promise|Buffer|\w*Array|ArrayBuffer|AbortSignal|Map|Set|Date|RegExp|URL|Object|Function)\b/g
  const violations = sources
    .filter(({ path }) => path !== 'src/base/runtime/realm.ts')
    .flatMap(({ path, text }) => [...text.matchAll(builtIn)].map(([use]) => `${path}: ${use}`))
  expect(violations).toEqual([])
})

test("nothing calls what Jest 29's jsdom environment lacks and missing-globals.ts does not add", () => {
  const missing = /\b(?:URL\.(?:canParse|parse)|AbortSignal\.timeout|structuredClone)\(/g
  const violations = sources.flatMap(({ path, text }) =>
    [...text.matchAll(missing)].map(([use]) => `${path}: ${use}`),
  )
  expect(violations).toEqual([])
})

test('timers come from base/time/timers.ts, which fake timers do not affect', () => {
  const timersPath = 'src/base/time/timers.ts'
  const fakedGlobals = [
    'setTimeout',
    'setInterval',
    'setImmediate',
    'queueMicrotask',
    'performance',
    'clearTimeout',
    'clearInterval',
    'clearImmediate',
  ]
  const fakedElsewhere = /'node:timers(?:\/promises)?'|\bprocess\.(?:nextTick|hrtime)\b/g
  const violations = sources
    .filter(({ path }) => path !== timersPath)
    .flatMap((source) => {
      const real = source.imports.filter(({ from }) => from === timersPath).map(({ name }) => name)
      const globals = freeNames(source, fakedGlobals).filter((name) => !real.includes(name))
      const others = source.text.match(fakedElsewhere) ?? []
      return [...globals, ...others].map((name) => `${source.path}: ${name}`)
    })
  expect(violations).toEqual([])
})
