import { PassThrough, pipeline, type Readable } from 'node:stream'
import { configurationError } from '../../../base/errors/errors.js'

const lineFeed = 0x0a
const maxBatchLines = 1000
const maxBatchBytes = 1024 * 1024
/** No server accepts a larger append. */
const maxLineBytes = 8 * 1024 * 1024

/**
 * Splits the input at line feeds only, and keeps every other byte. A batch has the lines that are
 * already available, since the next may take hours.
 * @throws MetastoreError `configuration-invalid` at a line that is too long, after the earlier ones
 */
export async function* lineBatches(input: Readable): AsyncGenerator<Buffer[]> {
  // Reads ahead while a batch is appended. An error reaches the loop.
  const chunks = pipeline(input, new PassThrough({ highWaterMark: maxBatchBytes }), () => {})
  let unfinished: Buffer[] = []
  let unfinishedBytes = 0
  let lineNumber = 1
  for await (const chunk of chunks as AsyncIterable<Buffer>) {
    const lines: Buffer[] = []
    for (let start = 0; start < chunk.length;) {
      const end = chunk.indexOf(lineFeed, start)
      const part = chunk.subarray(start, end < 0 ? undefined : end)
      unfinished.push(part)
      unfinishedBytes += part.length
      if (end < 0 || unfinishedBytes > maxLineBytes) break
      lines.push(Buffer.concat(unfinished))
      unfinished = []
      unfinishedBytes = 0
      start = end + 1
    }
    yield* batchesOf(lines)
    lineNumber += lines.length
    if (unfinishedBytes > maxLineBytes) {
      throw configurationError(
        `topic append: line ${lineNumber} is longer than ${maxLineBytes / 2 ** 20} MiB; it and the later lines were not appended`,
      )
    }
  }
  if (unfinishedBytes > 0) yield [Buffer.concat(unfinished)]
}

function* batchesOf(lines: readonly Buffer[]): Generator<Buffer[]> {
  let batch: Buffer[] = []
  let sizeBytes = 0
  for (const line of lines) {
    const isFull = batch.length === maxBatchLines || sizeBytes + line.length > maxBatchBytes
    if (isFull && batch.length > 0) {
      yield batch
      batch = []
      sizeBytes = 0
    }
    batch.push(line)
    sizeBytes += line.length
  }
  if (batch.length > 0) yield batch
}
