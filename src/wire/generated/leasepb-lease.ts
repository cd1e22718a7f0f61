// Generated from proto/ by `npm run generate`. Do not edit.
import type { MessageCodec } from '../message-codec.js'
import { Reader } from '../reader.js'
import { messageWriter, type Writer } from '../writer.js'

export interface Lease {
  id: bigint
  ttl: number
  remainingTtl: number
  user: string | undefined
}

export const Lease: MessageCodec<Lease> = {
  name: 'leasepb.Lease',
  create: (init = {}) => ({
    id: init.id ?? 0n,
    ttl: init.ttl ?? 0,
    remainingTtl: init.remainingTtl ?? 0,
    user: init.user,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeLease(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readLease(new Reader(bytes)),
  read: readLease,
  write: writeLease,
}

function readLease(reader: Reader): Lease {
  let id = 0n
  let ttl = 0
  let remainingTtl = 0
  let user: string | undefined
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 8:
        id = reader.signedId()
        break
      case 16:
        ttl = reader.int64()
        break
      case 24:
        remainingTtl = reader.int64()
        break
      case 8002:
        user = reader.string()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    id,
    ttl,
    remainingTtl,
    user,
  }
}

function writeLease(message: Lease, writer: Writer): void {
  if (message.user !== undefined) writer.string(8002, message.user)
  if (message.remainingTtl !== 0) writer.int64(24, message.remainingTtl)
  if (message.ttl !== 0) writer.int64(16, message.ttl)
  if (message.id !== 0n) writer.id(8, message.id)
}
