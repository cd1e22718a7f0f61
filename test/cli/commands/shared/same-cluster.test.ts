import { expect, test } from 'vitest'
import { namesSameCluster } from '../../../../src/cli/commands/shared/same-cluster.js'

test.each([
  ['http://a:2379,http://b:2379', 'a:2379', 'B', true],
  ['https://a:1,https://b:1', 'balancer:1', 'https://b:1', true],
  ['http://localhost:1,http://localhost:2', '127.0.0.1:1', '[::1]:2', true],
  ['unix:///a,unix:///b', 'unix:///a', 'unix:/b', true],
  ['http://a:1', 'a:1', 'a:2', false],
  ['http://localhost:2379,http://a:2379', 'a:2379', 'localhost:2379', false],
  ['http://localhost:2379', 'localhost:12379', 'localhost:2379', false],
])('the members %s, read from %s, include %s: %s', (urls, source, other, expected) => {
  expect(namesSameCluster(urls.split(','), [source], [other])).toBe(expected)
})
