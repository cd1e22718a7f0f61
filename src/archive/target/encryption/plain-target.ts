import { hasCode } from '../../../base/errors/errors.js'
import type { ReadOptions, Target, TargetOptions } from '../target.js'
import { isCiphertext, missingKey } from './header.js'
import { encryptedOwners, isSegment, markerFolder } from './layout.js'
import { readMarkers } from './markers.js'

/**
 * Keeps a caller without a key out of an encrypted archive. That costs one listing at first, and one
 * before each put of anything but a segment.
 */
export function plainTarget(raw: Target): Target {
  let mode: 'unknown' | 'plain' | 'encrypted' = 'unknown'

  async function listTop(options: TargetOptions): Promise<string[]> {
    const names = await raw.list('', options)
    const isEncrypted =
      (names.includes(markerFolder) && (await readMarkers(raw, options)).length > 0) ||
      (names.includes(encryptedOwners) && (await raw.list(encryptedOwners, options)).length > 0)
    mode = isEncrypted ? 'encrypted' : 'plain'
    if (isEncrypted) throw missingKey(raw.locate())
    return names
  }

  async function admit({ signal }: TargetOptions = {}, mustLook = false): Promise<void> {
    if (mode === 'plain' && !mustLook) return
    await listTop({ signal }).catch((error: unknown) => {
      // Single objects need no permission to list, and no member writes a backup without it.
      if (mode === 'encrypted' || !hasCode(error, 'backup-denied')) throw error
    })
  }

  function rejectCiphertext(name: string, bytes: Buffer, { start = 0 }: ReadOptions = {}): Buffer {
    if (start > 0 || !isCiphertext(bytes)) return bytes
    mode = 'encrypted'
    throw missingKey(raw.locate(name))
  }

  return {
    ...(raw.inspect && { inspect: raw.inspect.bind(raw) }),
    locate: (name) => raw.locate(name),
    close: () => raw.close(),
    async put(name, contents, options) {
      await admit(options, !isSegment(name))
      await raw.put(name, contents, options)
    },
    async get(name, options) {
      await admit(options)
      return rejectCiphertext(name, await raw.get(name, options), options)
    },
    async *stream(name, options) {
      await admit(options)
      let start = options?.start ?? 0
      for await (const chunk of raw.stream(name, options)) {
        yield rejectCiphertext(name, chunk, { start })
        start += chunk.length
      }
    },
    async size(name, options) {
      await admit(options)
      return raw.size(name, options)
    },
    async list(folder, options = {}) {
      if (folder === '') return listTop(options)
      await admit(options)
      return raw.list(folder, options)
    },
    async delete(name, options) {
      await admit(options)
      await raw.delete(name, options)
    },
  }
}
