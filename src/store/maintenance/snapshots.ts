import { createHash } from 'node:crypto'
import { MetastoreError } from '../../base/errors.js'
import { etcdStorageVersion } from '../../base/version.js'
import { SnapshotResponse } from '../../wire/index.js'
import { encodeSnapshot } from '../backup/index.js'
import type { StoreContext } from '../context.js'
import type { CallOptions } from '../store.js'

/** Maximum concurrent snapshots. Each holds an engine view. */
const maxSnapshots = 4
const maxBlobBytes = 1024 * 1024

/** Creates backups in etcd's snapshot format. */
export class Snapshots {
  readonly #parts: StoreContext
  #openCount = 0

  constructor(parts: StoreContext) {
    this.#parts = parts
  }

  /** See {@link Store.snapshot}. */
  async *read({ signal }: CallOptions = {}): AsyncGenerator<SnapshotResponse, void> {
    if (this.#openCount >= maxSnapshots) throw new MetastoreError('too-many-requests')
    this.#openCount++
    const { state, members, nextTurn } = this.#parts
    const contents = state.keyValues.capture(async () => {
      await nextTurn()
      if (signal?.aborted) throw signal.reason
    })
    try {
      const { appliedIndex, appliedTerm } = contents
      const { sizeBytes, pieces } = await encodeSnapshot(contents, {
        appliedIndex,
        appliedTerm,
        members: members.list(),
      })
      yield* responses(sizeBytes, pieces)
    } finally {
      contents.close()
      this.#openCount--
    }
  }
}

async function* responses(
  sizeBytes: number,
  pieces: AsyncIterable<Buffer>,
): AsyncGenerator<SnapshotResponse, void> {
  const version = etcdStorageVersion
  const hash = createHash('sha256')
  let remainingBytes = sizeBytes
  for await (const piece of pieces) {
    hash.update(piece)
    for (let at = 0; at < piece.length; at += maxBlobBytes) {
      const blob = piece.subarray(at, at + maxBlobBytes)
      remainingBytes -= blob.length
      yield SnapshotResponse.create({ remainingBytes, blob, version })
    }
  }
  yield SnapshotResponse.create({ blob: hash.digest(), version })
}
