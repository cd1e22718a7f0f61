/** A JSON Schema for the members, and a hand-written equivalent for the checker. */
export interface ModelSchema {
  readonly json: string
  /** `settings` has the unleased keys, without the prefix. */
  readonly allows: (settings: ReadonlyMap<string, string>) => boolean
}

/** A value ends in one of these, after its tag. */
export const switches = ['on', 'off', 'bad'] as const

export type Switch = (typeof switches)[number]

const isOn = (value = '') => value.endsWith('#on')
const isBad = (value = '') => value.endsWith('#bad')
const on = { type: 'string', pattern: '#on$' }
const notBad = { type: 'string', not: { pattern: '#bad$' } }

/** The first two span two keys, so two writes that are each valid can break them together. */
export const schemas: readonly ModelSchema[] = [
  {
    json: JSON.stringify({ not: { required: ['a', 'b'], properties: { a: on, b: on } } }),
    allows: (settings) => !(isOn(settings.get('a')) && isOn(settings.get('b'))),
  },
  {
    json: JSON.stringify({ anyOf: [{ required: ['a'] }, { required: ['b'] }] }),
    allows: (settings) => settings.has('a') || settings.has('b'),
  },
  {
    json: JSON.stringify({ properties: { a: notBad, in: { properties: { a: notBad } } } }),
    allows: (settings) => !isBad(settings.get('a')) && !isBad(settings.get('in/a')),
  },
]
