import type { FileHandle } from '../../base/disk/file-system.js'
import type { BackupKeys } from './encryption/keys.js'

export interface TargetOptions {
  /** Cancels the operation, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

export interface PutOptions extends TargetOptions {
  /**
   * Receives the complete contents before they get their name. If it rejects, nothing is stored.
   * Only a target that can read them by then calls it: a directory does, and S3 does not.
   */
  readonly beforeCommit?: ((contents: FileHandle) => Promise<void>) | undefined
}

export interface ReadOptions extends TargetOptions {
  /** The offset of the first byte. Defaults to 0. */
  readonly start?: number | undefined
  /** Defaults to the rest of the object. Fewer bytes are returned only at its end. */
  readonly length?: number | undefined
}

export interface KeyUsage {
  /** Safe to print, unlike the key's recipient. */
  readonly id: string
  /** How many objects need the key. */
  readonly objects: number
  /** One of them: the newest snapshot or records file, if there is one. */
  readonly example?: string
}

/** What a key change needs. Without it, a write uses a key that the archive already has. */
export interface Encryption {
  /** Reads the key file, and returns the IDs of its keys. */
  keyIds(): Promise<readonly string[]>
  /** Rejects unless the key file has every key of the timelines. Returns the IDs of all keys in use. Writes nothing. */
  check(options?: TargetOptions): Promise<readonly string[]>
  /** The keys of the file, with a recorded one first if there is any. Writes nothing. */
  keysToWrite(options?: TargetOptions): Promise<BackupKeys>
  /** Puts the first key of the file in use. Only for the member that writes the backup. */
  addFirstKey(options?: TargetOptions): Promise<void>
  /** The position of an object's key in the file. Undefined if the object is missing or damaged. */
  keyIndexOf(name: string, options?: TargetOptions): Promise<number | undefined>
  /** Reads every object's header. Returns one row per key, in the order of the key file. */
  usage(options?: TargetOptions): Promise<KeyUsage[]>
  /**
   * Encrypts the caller's own intact objects with the first key, if that is in use, and retires the later
   * keys that no other object has. Only for the member that writes the backup. Returns how many changed.
   */
  reencrypt(isOwn: (name: string) => boolean, options?: TargetOptions): Promise<number>
}

/**
 * Where backups are stored: a directory, or a prefix in an S3 bucket. Names are relative to it, and
 * separate folders with `/`.
 *
 * Methods reject with a MetastoreError that names the object and never contains credentials:
 * - `backup-not-found`: the target responded, and has no such object.
 * - `backup-denied`: credentials are missing, wrong or lack a permission.
 * - `backup-unreachable`: the server is down, overloaded or stalled, even after retries.
 * - `data-corrupt`: an object of an encrypted archive fails authentication.
 * - `backup-key`: the key is missing or wrong, or was given for an unencrypted archive.
 * - `backup-failed`: anything else, such as a full disk or a missing bucket.
 *
 * Only `backup-not-found` and `data-corrupt` say anything about the stored data.
 */
export interface Target {
  /** Absent unless the target was opened with a key file. */
  readonly encryption?: Encryption
  /** The same objects as they are stored, without keys or checks. Absent unless the target is an archive. */
  readonly raw?: Target
  /** The path or URL of an object, or of the target itself. Safe to print. */
  locate(name?: string): string
  /**
   * Creates or replaces an object atomically and durably, along with its folders. A put that rejects
   * may still have taken effect. An error of `contents` is rethrown as it is, and stores nothing. In
   * a directory, a crash can leave `<name>.<random>.part` behind.
   */
  put(
    name: string,
    contents: Uint8Array | AsyncIterable<Uint8Array>,
    options?: PutOptions,
  ): Promise<void>
  /** Reads an object, or a range of it, into memory. */
  get(name: string, options?: ReadOptions): Promise<Buffer>
  /** Reads an object, or a range of it, in chunks. */
  stream(name: string, options?: ReadOptions): AsyncIterable<Buffer>
  /** Returns an object's size in bytes, or undefined if it does not exist. */
  size(name: string, options?: TargetOptions): Promise<number | undefined>
  /**
   * Returns the sorted names of all objects and folders directly in `folder`, without the folder's
   * own name or slashes. `''` is the top level. A folder that does not exist is empty. A listed
   * folder may be empty too, as in a versioned bucket whose objects there are all deleted.
   */
  list(folder: string, options?: TargetOptions): Promise<string[]>
  /** Deletes an object or an empty folder, if it exists. Leaves any other folder alone. */
  delete(name: string, options?: TargetOptions): Promise<void>
  /**
   * Runs `access`, which makes one call at a time on the target's directory, within the limit on calls
   * that may hang. Absent unless the target is a directory.
   */
  inspect?<T>(access: (directory: string) => Promise<T>): Promise<T>
  /** Releases connections. Idempotent. */
  close(): void
}

export async function concatenate(chunks: AsyncIterable<Buffer>): Promise<Buffer> {
  const all: Buffer[] = []
  for await (const chunk of chunks) all.push(chunk)
  return all.length === 1 ? (all[0] as Buffer) : Buffer.concat(all)
}
