import type { FileHandle } from '../../../base/disk/file-system.js'
import { ObjectFile } from '../object-file.js'
import { concatenate, type ReadOptions } from '../target.js'
import { isCiphertext, magic, maxHeaderBytes, missingKey, openHeader } from './header.js'
import type { BackupKeys } from './keys.js'
import { type Ciphertext, decryptRange, plaintextSize } from './payload.js'

/** The most that is decrypted between two reads, which is when the event loop runs. */
const readBytes = 1024 * 1024

export async function isEncrypted(file: FileHandle): Promise<boolean> {
  return isCiphertext(await file.read(magic.length, 0))
}

/**
 * Returns a read-only plaintext view of an age file, or any other file as it is. Closing the view
 * closes `file`. If this rejects, `file` stays open.
 * @throws MetastoreError `backup-key` or `data-corrupt`
 */
export async function openDecrypted(
  file: FileHandle,
  keys: BackupKeys | undefined,
  label: string,
): Promise<FileHandle> {
  return (await isEncrypted(file)) ? decryptedView(file, keys, label) : file
}

/** Like {@link openDecrypted}, for a file that is known to be encrypted. */
export async function decryptedView(
  file: FileHandle,
  keys: BackupKeys | undefined,
  label: string,
): Promise<FileHandle> {
  if (keys === undefined) throw missingKey(label)
  const header = await openHeader(await file.read(maxHeaderBytes, 0), keys, label)
  const fileBytes = await file.size()
  const ciphertext: Ciphertext = {
    label,
    size: async () => fileBytes,
    async *read(start, length) {
      const end = Math.min(fileBytes, start + length)
      for (let at = start; at < end; at += readBytes) {
        yield await file.read(Math.min(readBytes, end - at), at)
      }
    },
  }
  const size = plaintextSize(header, fileBytes)
  const get = (_name: string, { start = 0, length = size }: ReadOptions = {}) =>
    concatenate(decryptRange(ciphertext, header, start, length))
  // Only the final chunk vouches for the size.
  await get(label, { start: size, length: 0 })
  const view = new ObjectFile({ get, locate: () => label }, label, size, {})
  return Object.assign(view, { close: () => file.close() })
}
