import type { ByteString } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import type { Command } from '../../../wire/index.js'
import type { KeyReader } from '../reads/key-reader.js'
import type { Readable } from '../reads/range.js'
import type { Steps } from '../steps.js'
import type { Rule } from './rule-table.js'

export interface SchemaEdits {
  readonly rule: Rule
  /** The new value of each setting, in key order, or undefined if the key stops being one. Never empty. */
  readonly edits: ReadonlyMap<ByteString, ByteString | undefined>
}

export interface WritePlan {
  /** The revision that the plan is based on. */
  readonly revision: number
  /** In prefix order. If it is empty, the command needs no approval. */
  readonly schemas: readonly SchemaEdits[]
  /** Covers `schemas`: each prefix, schema digest and edit. */
  readonly digest: Buffer
  /** The bytes that the command adds to each prefix with a byte quota, if more than 0. */
  readonly growth: ReadonlyMap<ByteString, number>
}

/**
 * Works out what a command would do to the prefixes of `rules`, and changes nothing. The proposer
 * and apply both run it.
 * @throws Rejection the errors of `planRollback`
 */
export function planWrite(
  _reader: KeyReader,
  _readable: Readable,
  _write: { readonly command: Command; readonly rules: readonly Rule[] },
): Steps<WritePlan> {
  // SKELETON(145, A)
  throw new MetastoreError('unimplemented')
}
