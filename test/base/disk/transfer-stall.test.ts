import { expect, test } from 'vitest'
import { TransferStall } from '../../../src/base/disk/transfer-stall.js'

/** Takes a character per second: a piece that fits (+), one that does not (x), or a pause. Marks the stalled seconds. */
function stallsDuring(pieces: string): string {
  const stall = new TransferStall()
  return [...pieces]
    .map((piece, second) => {
      if (piece !== ' ') stall.record(100, piece === '+', 1000 * second)
      return stall.isStalled(1000 * second) ? '!' : '.'
    })
    .join('')
}

test.each([
  ['transfers that fit never stall', '+++ +++', '.......'],
  ['a stall lasts through slow retries', '++++++x ++++++x ++', '......!!!!!!!!!!!!'],
  ['a short failure does not hide a longer one', '+++xx++++x', '...!!!!!!!'],
  ['a stall ends with the retries', 'x     +', '!!!!!..'],
  ['a stall ends before a long copy that has found space', '+x+++++++', '.!!!!!...'],
  ['an earlier transfer does not prolong a stall', '++++     x+++', '.........!!!.'],
])('%s', (_, pieces, expected) => {
  expect(stallsDuring(pieces)).toBe(expected)
})
