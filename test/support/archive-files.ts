// An archive's files as a member sees them, whether or not the test project encrypts them.
import { openTarget } from '../../src/archive/target/index.js'

export async function listArchive(directory: string, folder = ''): Promise<string[]> {
  return (await openTarget(directory)).list(folder)
}

export async function putInArchive(directory: string, name: string, text: string): Promise<void> {
  await (await openTarget(directory)).put(name, Buffer.from(text))
}
