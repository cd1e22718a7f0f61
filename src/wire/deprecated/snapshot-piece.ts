import type { PeerSnapshotHead } from '../generated/deprecated-messages.js'
import { PeerSnapshotPiece as Current } from '../generated/metastore-v1-peer.js'
import type { MessageCodec } from '../message-codec.js'

/** The generated message, with its first field available under both its old and new names. */
export interface PeerSnapshotPiece extends Omit<Current, 'header'> {
  header?: Current['header']
  /** @deprecated Use `header`. */
  head?: PeerSnapshotHead | undefined
}

export const PeerSnapshotPiece: MessageCodec<PeerSnapshotPiece> = {
  name: Current.name,
  create: (init = {}) => withHead(toCurrent(init)),
  encode: (message) => Current.encode(toCurrent(message)),
  decode: (bytes) => withHead(Current.decode(bytes)),
  read: (reader) => withHead(Current.read(reader)),
  write: (message, writer) => Current.write(toCurrent(message), writer),
}

function toCurrent({ header, head, data, end }: Partial<PeerSnapshotPiece>): Current {
  return { header: header ?? head, data, end }
}

/** The alias is not enumerable, so that pieces still compare equal to those without it. */
function withHead(piece: Current): PeerSnapshotPiece {
  return Object.defineProperty(piece, 'head', {
    get: () => piece.header,
    set: (head: PeerSnapshotHead | undefined) => {
      piece.header = head
    },
  })
}
