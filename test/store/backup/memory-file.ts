import { closeQuietly, type FileHandle } from '../../../src/base/disk/file-system.js'

/** A read-only in-memory file. */
export function memoryFile(content: Buffer): FileHandle {
  const refuse = () => Promise.reject(new Error('this file is only read'))
  return {
    read: async (length, position) => content.subarray(position, position + length),
    size: async () => content.length,
    close: async () => {},
    [Symbol.asyncDispose]: closeQuietly,
    write: refuse,
    writeSynced: refuse,
    truncate: refuse,
    sync: refuse,
  }
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = []
  for await (const item of items) all.push(item)
  return all
}
