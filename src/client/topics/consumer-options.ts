import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { MetastoreError } from '../../base/errors/errors.js'
import { checkOptions } from '../values.js'
import { checkArgument, checkInteger, checkName, maxPartitions } from './arguments.js'
import type { RecordGap } from './partition-reader.js'
import type { RecordPosition } from './partition-writer.js'

export interface ConsumerOptions {
  /**
   * Stores the offsets in the key `__consumers/<topic>/<name>`, within the client's namespace, and
   * resumes from them. An earlier consumer with this name fails with `revision-mismatch` when it
   * next commits.
   */
  readonly name?: string | undefined
  /**
   * Required with `name`. With `true`, a record counts as processed when the loop asks for the next
   * one. With `false`, for batches and streams, only `commit` marks it so.
   */
  readonly autoCommit?: boolean | undefined
  /** Where to start without stored offsets. Defaults to `earliest`. */
  readonly start?: 'earliest' | 'latest' | undefined
  /** The first offset to read by partition, such as `{ 0: 120 }`. Overrides `start`, but not stored offsets. */
  readonly startOffsets?: Readonly<Record<number, number>> | undefined
  /** Defaults to all partitions, including those that are added later. */
  readonly partitions?: readonly number[] | undefined
  /** Called when records are gone before they were read, or a restore sets the consumer back. Without it, the loop throws `offset-out-of-range`. */
  readonly onGap?: ((gap: RecordGap) => void) | undefined
  /** Called for a record that cannot be decoded, which is then skipped. Without it, the loop throws. */
  readonly onError?: ((error: MetastoreError, position: RecordPosition) => void) | undefined
  /** Aborting stops the iteration. */
  readonly signal?: CancelSignal | undefined
}

function checkStartOffsets(offsets: ConsumerOptions['startOffsets'] = {}): void {
  // A Map has no such keys, and would silently be ignored.
  const isByPartition =
    Object.prototype.toString.call(offsets) === '[object Object]' &&
    Object.keys(offsets).every((key) => /^(0|[1-9]\d*)$/.test(key))
  checkArgument('startOffsets', offsets, 'an object such as { 0: 120 }', isByPartition)
  for (const each of Object.values(offsets)) checkInteger('a start offset', each ?? Number.NaN, 0)
}

export function checkConsumerOptions(options: ConsumerOptions): void {
  checkOptions(
    options,
    'name',
    'autoCommit',
    'start',
    'startOffsets',
    'partitions',
    'onGap',
    'onError',
    'signal',
  )
  const { name, autoCommit, start, partitions, onGap, onError } = options
  if (name !== undefined) checkName(name, 'the consumer name')
  checkArgument('autoCommit', autoCommit, 'a boolean', typeof autoCommit === 'boolean')
  if (autoCommit === false && name === undefined) {
    throw new TypeError('autoCommit: false requires a consumer with a name')
  }
  // Until the first failure, a batch looks like a plain loop, so either default would harm one.
  if (autoCommit === undefined && name !== undefined) {
    throw new TypeError(
      'a consumer with a name requires autoCommit: pass true if the loop finishes each record before it asks for the next, or false for batches and streams, and then call commit(record) for each finished record or batch',
    )
  }
  checkArgument(
    'start',
    start,
    "'earliest' or 'latest'",
    start === 'earliest' || start === 'latest',
  )
  checkStartOffsets(options.startOffsets)
  checkArgument('onGap', onGap, 'a function', typeof onGap === 'function')
  checkArgument('onError', onError, 'a function', typeof onError === 'function')
  const isList = Array.isArray(partitions) && partitions.length > 0
  checkArgument('partitions', partitions, 'a non-empty array', isList)
  for (const each of partitions ?? []) {
    checkInteger('a partition', each ?? Number.NaN, 0, maxPartitions - 1)
  }
}
