import type { FileSystem } from '../../base/disk/file-system.js'
import type { Target } from '../target/index.js'

export interface Download {
  readonly target: Target
  readonly name: string
  readonly files: FileSystem
  /** An existing file is replaced. The copy is temporary, so it is not synced. */
  readonly path: string
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined
  readonly signal?: AbortSignal | undefined
}

/** Copies an object to a file. Returns false if the object does not exist. */
export async function download(options: Download): Promise<boolean> {
  const { target, name, files, path, onProgress, signal } = options
  await files.remove(path)
  const totalBytes = await target.size(name, { signal })
  if (totalBytes === undefined) return false
  const file = await files.open(path, 'create')
  try {
    let doneBytes = 0
    for await (const chunk of target.stream(name, { signal })) {
      await file.write(chunk, doneBytes)
      doneBytes += chunk.length
      onProgress?.(doneBytes, totalBytes)
    }
  } finally {
    await file.close()
  }
  return true
}
