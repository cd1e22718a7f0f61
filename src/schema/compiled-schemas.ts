// Keeps validators between checks, since compiling a schema costs more than most checks.

import type { ValidateFunction } from 'ajv'
import { toByteString } from '../base/encoding/bytes.js'
import type { SchemaCheck } from '../domain/rules/schema-checker.js'
import { compileBundle } from './bundle.js'
import { HeapEstimator } from './heap-estimate.js'
import type { HeapRoom } from './kept-settings.js'

/** These stay whatever their size, so that one large schema cannot displace all others. */
const alwaysKept = 32
const maxKeptBytes = 64 * 1024 * 1024
const roomFraction = 1 / 4

type Target = Pick<SchemaCheck, 'schema' | 'schemaDigest' | 'isNew'>

interface Compiled {
  readonly validate: ValidateFunction
  readonly heapBytes: number
}

export class CompiledSchemas {
  /** By digest, least recently used first. */
  readonly #compiled = new Map<string, Compiled>()
  readonly #room: HeapRoom
  #heapBytes = 0

  constructor(room: HeapRoom) {
    this.#room = room
  }

  /**
   * @param settingsBytes The part of the room that settings occupy. They take precedence.
   * @throws the errors of {@link compileBundle}
   */
  async validatorOf(target: Target, settingsBytes: number): Promise<ValidateFunction> {
    const { schemaDigest, isNew } = target
    const compiled =
      (isNew ? undefined : this.#compiled.get(schemaDigest)) ?? (await this.#compile(target))
    this.#drop(schemaDigest)
    this.#compiled.set(schemaDigest, compiled)
    this.#heapBytes += compiled.heapBytes
    const { capacityBytes } = this.#room
    const limit = Math.min(
      maxKeptBytes,
      capacityBytes * roomFraction,
      capacityBytes - settingsBytes,
    )
    for (const oldest of this.#compiled.keys()) {
      if (this.#compiled.size <= alwaysKept || this.#heapBytes <= limit) break
      this.#drop(oldest)
    }
    return compiled.validate
  }

  async #compile({ schema, isNew }: Target): Promise<Compiled> {
    const estimator = new HeapEstimator('')
    let heapBytes = 0
    const retain = (bytes: number): void => {
      heapBytes += bytes
    }
    const validate = await compileBundle(schema, { reserve: this.#room.reserve, retain, isNew })
    for (const { name, json } of schema.files) {
      retain(estimator.heapBytesOf({ key: name, value: toByteString(Buffer.from(json)) }))
    }
    return { validate, heapBytes }
  }

  #drop(digest: string): void {
    this.#heapBytes -= this.#compiled.get(digest)?.heapBytes ?? 0
    this.#compiled.delete(digest)
  }
}
