/** What clients have seen of one partition. Its methods throw on a contradiction. */
export class Ledger {
  /** The offset after the last record that was acknowledged or read. */
  endOffset = 0
  readonly #partition: number
  readonly #labels = new Map<number, string>()
  readonly #offsets = new Map<string, number>()

  constructor(partition: number) {
    this.#partition = partition
  }

  /** Records that `source` showed these records at consecutive offsets. */
  saw(source: string, baseOffset: number, records: readonly Uint8Array[]): void {
    for (const [at, record] of records.entries()) {
      const offset = baseOffset + at
      const label = labelOf(record) ?? this.#fail(`corrupt record: ${source} at offset ${offset}`)
      const seen = `${source} has ${label} at offset ${offset}`
      const known = this.#labels.get(offset) ?? label
      const first = this.#offsets.get(label) ?? offset
      if (known !== label) this.#fail(`lost record: ${seen}, which held ${known}`)
      if (first !== offset) this.#fail(`duplicated record: ${seen}, and it was at ${first}`)
      this.#labels.set(offset, label)
      this.#offsets.set(label, offset)
      this.endOffset = Math.max(this.endOffset, offset + 1)
    }
  }

  /** `expected` is {@link endOffset} from before the request. */
  checkEnd(source: string, endOffset: number, expected: number): void {
    if (endOffset >= expected) return
    this.#fail(`lost record: ${source} ends at offset ${endOffset} instead of ${expected}`)
  }

  /** Records that the partition ended before `offset`, which it had already reached. */
  missed(source: string, offset: number): never {
    return this.#fail(`lost record: ${source} finds no offset ${offset}`)
  }

  /** Requires that every append has been acknowledged. */
  checkOrder(): void {
    const next = new Map<string, number>()
    for (let offset = 0; offset < this.endOffset; offset++) {
      const label = this.#labels.get(offset) ?? this.#fail(`no record has offset ${offset}`)
      const [producer = '', number] = label.split('#')
      const expected = next.get(producer) ?? 0
      if (Number(number) !== expected) {
        this.#fail(`reordered record: ${label} at offset ${offset} precedes #${expected}`)
      }
      next.set(producer, expected + 1)
    }
  }

  #fail(reason: string): never {
    throw new Error(`partition ${this.#partition}: ${reason}`)
  }
}

/** A producer's record with this number. Its padding follows from its label. */
export function recordOf(producerId: bigint, number: number): Buffer {
  return Buffer.from(textOf(`${producerId}#${number}`))
}

function textOf(label: string): string {
  return `${label} `.repeat(1 + ((Number(label.split('#')[1]) * 37) % 64))
}

/** Undefined if no producer wrote this record. */
function labelOf(record: Uint8Array): string | undefined {
  const text = Buffer.from(record.buffer, record.byteOffset, record.length).toString('latin1')
  const label = /^\d+#\d+/.exec(text)?.[0]
  return label !== undefined && text === textOf(label) ? label : undefined
}
