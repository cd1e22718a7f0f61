import { excerpt } from '../../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { DeleteRangeRequest, type RequestOp } from '../../wire/index.js'

/** The limit for merging groups. Servers accept 1.5 MiB by default. */
const maxBatchBytes = 1024 * 1024
/** A larger group is split without asking the destination. */
const maxGroupBytes = 16 * 1024 * 1024

/** The operations of one source revision. */
type Group = readonly RequestOp[]

export interface MirrorBatchOptions {
  readonly maxOperations: number
  /** Runs one transaction. */
  write(operations: readonly RequestOp[]): Promise<unknown>
}

/** Merges groups of operations into transactions, and splits only those that do not fit in one. */
export class MirrorBatch {
  readonly #options: MirrorBatchOptions
  #groups: Group[] = []
  #count = 0
  #bytes = 0
  /** A transaction can modify each key only once. */
  readonly #keys = new Set<string | undefined>()

  constructor(options: MirrorBatchOptions) {
    this.#options = options
  }

  /** Preserves write order. */
  async add(group: Group): Promise<void> {
    if (group.length === 0) return
    const bytes = bytesOf(group)
    const keys = group.map(keyOf)
    const isFull =
      this.#count + group.length > this.#options.maxOperations ||
      this.#bytes + bytes > maxBatchBytes ||
      keys.some((key) => key === undefined || this.#keys.has(key))
    if (isFull) await this.flush()
    this.#groups.push(group)
    this.#count += group.length
    this.#bytes += bytes
    for (const key of keys) this.#keys.add(key)
    // A later operation could overlap the deleted range.
    if (keys.includes(undefined)) await this.flush()
  }

  /** @throws MetastoreError `request-too-large` if the destination rejects a single key */
  async flush(): Promise<void> {
    if (this.#count > 0) await this.#write(this.#groups)
    this.clear()
  }

  clear(): void {
    this.#groups = []
    this.#count = 0
    this.#bytes = 0
    this.#keys.clear()
  }

  /** The destination does not publish its limits, so what it rejects is halved. */
  async #write(groups: readonly Group[]): Promise<void> {
    const operations = groups.flat()
    const isSingle = operations.length === 1
    const mayFit =
      operations.length <= this.#options.maxOperations && bytesOf(operations) <= maxGroupBytes
    if (isSingle || mayFit) {
      try {
        await this.#options.write(operations)
        return
      } catch (error) {
        if (!hasCode(error, 'request-too-large', 'too-many-operations', 'scan-too-large'))
          throw error
        if (isSingle) throw tooLargeError(operations[0] as RequestOp)
      }
    }
    const parts = groups.length > 1 ? groups : operations.map((operation) => [operation])
    const middle = Math.ceil(parts.length / 2)
    await this.#write(parts.slice(0, middle))
    await this.#write(parts.slice(middle))
  }
}

function tooLargeError(operation: RequestOp): MetastoreError {
  const key = excerpt(`${(operation.requestPut ?? operation.requestDeleteRange)?.key}`)
  return new MetastoreError(
    'request-too-large',
    `the key ${key} (${sizeOf(operation)} bytes) is too large for the destination; raise its --max-request-bytes, then mirror again with --overwrite-once`,
  )
}

function bytesOf(operations: Group): number {
  return operations.reduce((sum, operation) => sum + sizeOf(operation), 0)
}

/** Returns the key an operation modifies, or undefined for a range. */
function keyOf({ requestPut, requestDeleteRange }: RequestOp): string | undefined {
  if (requestDeleteRange !== undefined && requestDeleteRange.rangeEnd.length > 0) return undefined
  return (requestPut ?? requestDeleteRange)?.key.toString('latin1')
}

function sizeOf({ requestPut, requestDeleteRange }: RequestOp): number {
  const { key } = requestPut ?? requestDeleteRange ?? DeleteRangeRequest.create()
  return 32 + key.length + (requestPut?.value.length ?? requestDeleteRange?.rangeEnd.length ?? 0)
}
