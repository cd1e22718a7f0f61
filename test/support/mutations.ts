import * as fc from 'fast-check'

/** A single corruption of a buffer. */
export interface Mutation {
  readonly at: number
  readonly kind: 'flip' | 'drop' | 'repeat' | 'insert'
  readonly byte: number
}

export const mutation: fc.Arbitrary<Mutation> = fc.record({
  at: fc.nat(2000),
  kind: fc.constantFrom('flip', 'drop', 'repeat', 'insert'),
  byte: fc.nat(255),
})

export function mutated(bytes: Buffer, { at, kind, byte }: Mutation): Buffer {
  const place = at % (bytes.length + 1)
  const before = bytes.subarray(0, place)
  const after = bytes.subarray(place)
  switch (kind) {
    case 'flip':
      return Buffer.concat([before, Buffer.from([(after[0] ?? 0) ^ byte]), after.subarray(1)])
    case 'drop':
      return Buffer.concat([before, after.subarray(byte)])
    case 'repeat':
      return Buffer.concat([before, after.subarray(0, byte), after])
    case 'insert':
      return Buffer.concat([before, Buffer.from([byte]), after])
  }
}
