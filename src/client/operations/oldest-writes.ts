import { createHash } from 'node:crypto'
import { hasCode } from '../../base/errors/errors.js'
import type { KeyValue } from '../../wire/index.js'
import type { Read } from '../live/live-session.js'

/** How many existing keys are remembered, and how many deleted ones. */
const maxKeys = 128

interface Write {
  readonly createRevision: number
  readonly modRevision: number
  readonly digest: string
}

/**
 * The oldest known writes of a range, which a restore is the most likely to keep. They tell a
 * restored cluster from a new one. The cluster ID cannot: it is derived from the flags.
 */
export class OldestWrites {
  readonly #existing = new Map<string, Write>()
  /** A restore often undoes deletions. */
  readonly #deleted = new Map<string, Write>()
  #newest = 0

  /** Takes keys from a read or from events, in which a deleted key has version 0. */
  add({ key, value, version, createRevision, modRevision }: KeyValue): void {
    const name = key.toString('latin1')
    const known = this.#existing.get(name)
    if (version === 0 && known !== undefined) {
      this.#existing.delete(name)
      this.#deleted.set(name, known)
      dropNewest(this.#deleted)
    }
    if (version === 0 || known !== undefined) return
    if (this.#existing.size === maxKeys && modRevision >= this.#newest) return
    this.#existing.set(name, { createRevision, modRevision, digest: digestOf(value) })
    this.#newest = dropNewest(this.#existing)
  }

  /** Whether the server's history has any of these writes. */
  async isAnyIn(read: Read): Promise<boolean> {
    for (const [name, write] of [...this.#existing, ...this.#deleted]) {
      if (await hasWrite(read, Buffer.from(name, 'latin1'), write)) return true
    }
    return false
  }
}

/** Enforces the limit, and returns an upper bound on the remaining revisions. */
function dropNewest(writes: Map<string, Write>): number {
  let newest = { name: '', modRevision: 0 }
  for (const [name, { modRevision }] of writes) {
    if (modRevision >= newest.modRevision) newest = { name, modRevision }
  }
  if (writes.size > maxKeys) writes.delete(newest.name)
  return newest.modRevision
}

async function hasWrite(read: Read, key: Buffer, write: Write): Promise<boolean> {
  const isSame = ({ modRevision, value }: KeyValue): boolean =>
    modRevision === write.modRevision && digestOf(value) === write.digest
  try {
    return (await read({ key, revision: write.modRevision })).kvs.some(isSame)
  } catch (error) {
    if (hasCode(error, 'future-revision')) return false
    if (!hasCode(error, 'compacted')) throw error
  }
  // Without history, another version of the key is recognized by its creation.
  return (await read({ key })).kvs.some((found) =>
    found.modRevision === write.modRevision
      ? isSame(found)
      : found.createRevision === write.createRevision,
  )
}

function digestOf(value: Buffer): string {
  return createHash('sha256').update(value).digest('base64')
}
