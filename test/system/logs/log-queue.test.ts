import { expect, test } from 'vitest'
import { LogQueue } from '../../../src/system/logs/log-queue.js'
import { FakeClock } from '../../support/fake-clock.js'

/** A queue whose output accepts only a limited number of bytes. */
function setUp(capacity: number) {
  const output = { capacity, text: '', dropped: 0, isBroken: false }
  const clock = new FakeClock()
  const queue = new LogQueue({
    write(bytes) {
      if (output.isBroken) throw new Error('ENOSPC')
      const taken = Math.min(output.capacity, bytes.length)
      output.capacity -= taken
      output.text += bytes.toString('utf8', 0, taken)
      return taken
    },
    describeGap: (lines) => `dropped ${lines}\n`,
    onDropped: () => output.dropped++,
    clock,
  })
  return { output, clock, queue }
}

const kibLines = (count: number) =>
  Array.from({ length: count }, (_, index) => `${String(index).padEnd(1023)}\n`)

test('a full output drops the oldest lines beyond 1 MiB, and reports them when it resumes', async () => {
  const { output, clock, queue } = setUp(10)
  const lines = kibLines(1100)
  for (const line of lines) queue.write(line)
  expect(output.dropped).toBe(75)
  output.capacity = Number.POSITIVE_INFINITY
  await clock.advance(20)
  expect(output.text).toBe([lines[0], 'dropped 75\n', ...lines.slice(76)].join(''))
})

test('a broken output loses lines until it works again', () => {
  const { output, queue } = setUp(2)
  queue.write('first\n')
  output.isBroken = true
  queue.write('second\n')
  queue.write('third\n')
  Object.assign(output, { isBroken: false, capacity: 100 })
  queue.write('fourth\n')
  expect(output).toMatchObject({ text: 'fi\ndropped 2\nfourth\n', dropped: 2 })
})

test.each([
  ['gets the last line to a slow reader', 1024, /dropped \d+\n.*fatal\n$/s],
  ['gives up on a reader that has stopped', 0, /^$/],
])('a flush %s', async (_, bytesPerStep, expected) => {
  const { output, clock, queue } = setUp(0)
  for (const line of [...kibLines(1000), 'fatal\n']) queue.write(line)
  const flushed = queue.flush(1000)
  for (let step = 0; step < 50; step++) {
    output.capacity = bytesPerStep
    await clock.advance(20)
  }
  await flushed
  expect(output.text).toMatch(expected)
})
