import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { decodeTopic, topicKey } from '../../src/topics/controller/index.js'

test('format 1 confirms a single copy, and is not a setting', () => {
  const value = readFileSync(`${import.meta.dirname}/fixtures/single-copy-mark-1.json`)
  const { isSingleCopyChosen, config } = decodeTopic({ key: topicKey('orders'), value })
  expect([isSingleCopyChosen, [...config]]).toEqual([true, [['retention.ms', 5]]])
})
