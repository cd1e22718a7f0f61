import { expect, test } from 'vitest'
import { transition } from '../../../src/archive/writer/writer-state.js'

const walk = (path: string) =>
  path
    .split(' ')
    .map((name) => ({ name }))
    .reduce(transition)

test('an outrun writer starts a new period once it may leave a gap', () => {
  expect(walk('detached waiting leaving-gap attached detached')).toEqual({ name: 'detached' })
})

test.each(['detached leaving-gap', 'waiting attached', 'attached attached', 'attached outrun'])(
  'the transition %s violates an invariant',
  (path) => {
    expect(() => walk(path)).toThrow(`cannot go from ${path.replace(' ', ' to ')}`)
  },
)
