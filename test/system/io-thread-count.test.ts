import { expect, test } from 'vitest'
import { silentLogger } from '../../src/base/logging/logger.js'
import { readInvocation } from '../../src/cli/parsing/command-line.js'
import { chooseIoThreads } from '../../src/system/io-thread-count.js'

function threadsFor(...words) {
  const { configuration } = readInvocation({ words, environment: {}, readFile: () => '' })
  return chooseIoThreads(configuration, silentLogger)
}

test('only --io-threads starts threads, and grpc-js has none', () => {
  expect(threadsFor()).toBe(0)
  expect(threadsFor('--io-threads=')).toBe(0)
  expect(threadsFor('--io-threads=13')).toBe(process.platform === 'linux' ? 13 : 0)
  expect(threadsFor('--io-threads=0')).toBe(0)
  expect(threadsFor('--grpc-server=grpc-js')).toBe(0)
  expect(() => threadsFor('--io-threads=2', '--grpc-server=grpc-js')).toThrow(
    'must be 0 with --grpc-server grpc-js',
  )
})
