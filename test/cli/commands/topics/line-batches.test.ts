import { PassThrough, Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { lineBatches } from '../../../../src/cli/commands/topics/line-batches.js'

/** Lines are Latin-1, so that they can hold any byte. */
async function read(input: Readable, lines: string[] = []): Promise<string[]> {
  for await (const batch of lineBatches(input))
    lines.push(...batch.map((line) => line.toString('latin1')))
  return lines
}

test('keeps every byte except the line feeds, wherever a chunk ends', async () => {
  const lines = [
    'M\xfcller',
    '1/2\r2/2',
    '"a\xe2\x80\xa8b"',
    '',
    'crlf\r',
    '\xef\xbb\xbf\0',
    'last',
  ]
  for (const ending of ['', '\n']) {
    const bytes = Buffer.from(lines.join('\n') + ending, 'latin1')
    for (let end = 0; end <= bytes.length; end++) {
      const input = new PassThrough()
      const reading = read(input)
      input.write(bytes.subarray(0, end))
      setImmediate(() => input.end(bytes.subarray(end)))
      expect(await reading).toEqual(lines)
    }
  }
  expect(await read(Readable.from([]))).toEqual([])
})

test('stops at a line over 8 MiB, also an endless one, after the lines before it', async () => {
  const longest = 'x'.repeat(8 * 2 ** 20)
  function* endless() {
    yield `first\n${longest}\n`
    for (;;) yield 'x'.repeat(65_536)
  }
  for (const input of [endless(), [`first\n${longest}\n${longest}x\nlater\n`]]) {
    const lines: string[] = []
    await expect(read(Readable.from(input), lines)).rejects.toThrow('line 3 is longer than 8 MiB')
    expect(lines.map(({ length }) => length)).toEqual([5, longest.length])
  }
})

test('a failed read does not turn half a line into a record', async () => {
  const input = new PassThrough()
  const batches = lineBatches(input)
  input.write('whole\nhal')
  expect((await batches.next()).value).toEqual([Buffer.from('whole')])
  input.destroy(new Error('EIO'))
  await expect(batches.next()).rejects.toThrow('EIO')
})
