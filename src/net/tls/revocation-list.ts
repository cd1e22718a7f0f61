// Reads only the serial numbers, in one pass. The ASN.1 library builds an object tree and rejects
// lists with more than a few thousand entries.

export const maxRevocationListBytes = 32 * 1024 * 1024
export const maxRevokedCertificates = 500_000

/** In hex, because V8 hashes only the low 64 bits of a bigint, which some CAs keep constant. */
export type RevokedSerialNumbers = ReadonlySet<string>

export class TooManyRevocationsError extends Error {}

const tags = { integer: 0x02, bitString: 0x03, utcTime: 0x17, time: 0x18, sequence: 0x30 } as const
const extensionsTag = 0xa0
/** RFC 5280 allows 20 bytes, which some CAs exceed. */
const maxSerialNumberBytes = 128

const pemBegin = '-----BEGIN X509 CRL-----'
const pemEnd = '-----END X509 CRL-----'

/**
 * Returns the serial numbers revoked by a CRL, or by several concatenated CRLs. As in etcd, the
 * CRL's signature and expiry are not checked.
 * @throws TooManyRevocationsError, or Error if the file is not a CRL
 */
export function readRevocationList(file: Buffer): RevokedSerialNumbers {
  const keys = new Set<string>()
  let size = 0
  for (const list of pemBlocks(file) ?? [file]) {
    for (const serialNumber of serialNumbersIn(new DerReader(list))) {
      if (++size > maxRevokedCertificates) {
        throw new TooManyRevocationsError(`has more than ${maxRevokedCertificates} entries`)
      }
      const unsigned = BigInt(`0x${serialNumber}`)
      keys.add(unsigned.toString(16))
      // DER integers are signed, but some tools omit the leading zero of a positive one. Revoke
      // both interpretations.
      const signed = BigInt.asIntN(4 * serialNumber.length, unsigned)
      if (signed < 0n) keys.add(signed.toString(16))
    }
  }
  return keys
}

/** Returns undefined if the file is not PEM. */
function pemBlocks(file: Buffer): Buffer[] | undefined {
  if (!file.includes(pemBegin)) return undefined
  const [, ...blocks] = file.toString('latin1').split(pemBegin)
  return blocks.map((block) => {
    const end = block.indexOf(pemEnd)
    if (end === -1) throw new Error('truncated PEM block')
    return Buffer.from(block.slice(0, end), 'base64')
  })
}

/** Yields serial numbers as hex. The structure is in RFC 5280, section 5.1. */
function* serialNumbersIn(file: DerReader): Generator<string> {
  do {
    const list = file.read(tags.sequence)
    const content = list.read(tags.sequence)
    list.read(tags.sequence) // signatureAlgorithm
    list.read(tags.bitString) // signatureValue
    content.readOptional(tags.integer) // version
    content.read(tags.sequence) // signature
    content.read(tags.sequence) // issuer
    if (!skipTime(content)) throw new Error('missing thisUpdate field')
    skipTime(content) // nextUpdate
    const entries = content.readOptional(tags.sequence)
    content.readOptional(extensionsTag)
    if (content.nextTag !== undefined) throw new Error('unexpected field')
    while (entries?.nextTag !== undefined) {
      const entry = entries.read(tags.sequence)
      yield entry.read(tags.integer).hex(maxSerialNumberBytes)
      if (!skipTime(entry)) throw new Error('missing revocationDate field')
    }
  } while (file.nextTag === tags.sequence)
}

function skipTime(reader: DerReader): boolean {
  return (reader.readOptional(tags.utcTime) ?? reader.readOptional(tags.time)) !== undefined
}

/** Reads consecutive DER elements without copying them. */
class DerReader {
  readonly #bytes: Buffer
  readonly #end: number
  #offset: number

  constructor(bytes: Buffer, start = 0, end = bytes.length) {
    this.#bytes = bytes
    this.#offset = start
    this.#end = end
  }

  /** Undefined at the end. */
  get nextTag(): number | undefined {
    return this.#offset < this.#end ? this.#bytes[this.#offset] : undefined
  }

  /** Consumes the next element and returns a reader for its contents. */
  read(tag: number): DerReader {
    if (this.nextTag !== tag) throw new Error(`expected tag ${tag} at byte ${this.#offset}`)
    const first = this.#bytes[this.#offset + 1] ?? 0
    const lengthBytes = first < 0x80 ? 0 : first - 0x80
    const start = this.#offset + 2 + lengthBytes
    if (first === 0x80 || lengthBytes > 4 || start > this.#end) {
      throw new Error(`invalid length at byte ${this.#offset}`)
    }
    const length = lengthBytes === 0 ? first : this.#bytes.readUIntBE(this.#offset + 2, lengthBytes)
    if (start + length > this.#end) throw new Error(`truncated element at byte ${this.#offset}`)
    this.#offset = start + length
    return new DerReader(this.#bytes, start, this.#offset)
  }

  readOptional(tag: number): DerReader | undefined {
    return this.nextTag === tag ? this.read(tag) : undefined
  }

  hex(maxBytes: number): string {
    const length = this.#end - this.#offset
    if (length === 0 || length > maxBytes) throw new Error(`invalid value at byte ${this.#offset}`)
    return this.#bytes.toString('hex', this.#offset, this.#end)
  }
}
