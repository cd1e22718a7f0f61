import type { ByteString } from '../../base/encoding/byte-string.js'
import type { Activity } from '../../wire/index.js'
import { addTo, measures, noActivity, sumOf } from './counts.js'

/** Who made a request. */
export interface Client {
  /** The kind and the name. */
  readonly id: string
  readonly kind: 'user' | 'certificate' | 'connection' | 'address' | 'embedded'
  readonly name: string
  readonly address: string
  /** For a connection, the client that stands for all connections from its host. */
  readonly host: Client | undefined
}

/** Only the start of a key decides its folder. */
export const maxPrefixBytes = 128
const maxDepth = 8
const maxClients = 1024
/** Once the sketch has filled, a new client enters it with about one in this many small requests. */
const sampleRate = 64
/** An eviction keeps a client that has more than 1/128 of any measure. */
const keptPerMeasure = 128
/** Further connections are counted as their host. */
const maxConnectionsPerHost = 16
/** Folders that each client can always add. The others come from a shared pool. */
const ownFolders = 4
const sharedFolders = 4096
/** Keeps a folder with an ID in each child's name from taking the whole pool. */
const maxChildren = 128
/** Deeper folders leave half of the pool to the ones that say more. */
const shallowDepth = 2
/** A request of this size is never sampled, and may take any room that is left. */
const largeBytes = 64 * 1024

const slash = 0x2f
const colon = 0x3a

/** One client's activity in a folder, excluding the subfolders that have their own entry. */
export class Folder {
  readonly activity = noActivity()
  /** By a hash of the name, which saves decoding each request's key. */
  children: Map<number, Folder> | undefined = undefined

  constructor(readonly prefix: ByteString) {}
}

class ClientEntry {
  readonly root = new Folder('')
  readonly folders = [this.root]

  /** `missed` is, per measure, the most that the client can have had in an evicted entry. */
  constructor(
    readonly client: Client,
    readonly missed: readonly number[],
  ) {}
}

/** The activity of a few seconds, in bounded memory. Counts are never too high. */
export class Slice {
  readonly clients = new Map<string, ClientEntry>()
  /** The activity of the clients that are not in the sketch. */
  readonly others = new Folder('')
  #hasFilled = false
  /** A linear congruential generator. A counter would keep missing a client with a regular rhythm. */
  #sample = 1
  readonly #connectionsByHost = new Map<string, number>()
  #missed: readonly number[] = measures.map(() => 0)
  #freeFolders = sharedFolders
  readonly #nextVersion: () => number
  /** A folder that was found at another version may no longer be part of this slice. */
  version: number

  constructor(nextVersion: () => number) {
    this.#nextVersion = nextVersion
    this.version = nextVersion()
  }

  /**
   * Returns where to count a request for the first `length` bytes of `key`: the deepest folder that
   * there is room for. A key without a folder counts under its stem, such as `session:`, or else as
   * itself. `bytes` is the request's size.
   */
  folderOf(client: Client, key: Buffer, length: number, bytes: number): Folder {
    const owner = this.clients.get(client.id) ?? this.#addClient(client, bytes)
    if (owner === undefined) return this.others
    let folder = owner.root
    const end = Math.min(length, maxPrefixBytes)
    let hash = 0
    let depth = 0
    let stemEnd = 0
    let stemHash = 0
    for (let at = 0; at < end && depth < maxDepth; at++) {
      const byte = key[at] as number
      hash = (Math.imul(hash, 0x0100_0193) + byte + 1) & 0x3fff_ffff
      if (byte === colon && stemEnd === 0) {
        stemEnd = at + 1
        stemHash = hash
      }
      if (byte !== slash || at === 0) continue
      depth++
      const child =
        folder.children?.get(hash) ??
        this.#addFolder(owner, folder, hash, key, at + 1, depth, bytes)
      if (child === undefined) return folder
      folder = child
    }
    if (depth > 0 || end === 0) return folder
    if (stemEnd > 0) hash = stemHash
    return (
      folder.children?.get(hash) ??
      this.#addFolder(owner, folder, hash, key, stemEnd || end, 0, bytes) ??
      folder
    )
  }

  /** `depth` is 0 for a key without a folder. Such keys leave half of the room to folders. */
  #addFolder(
    owner: ClientEntry,
    parent: Folder,
    hash: number,
    key: Buffer,
    length: number,
    depth: number,
    bytes: number,
  ): Folder | undefined {
    if (owner.folders.length > ownFolders) {
      const hasRoom =
        (parent.children?.size ?? 0) < (depth === 0 ? maxChildren / 2 : maxChildren) &&
        ((depth > 0 && depth <= shallowDepth) || this.#freeFolders > sharedFolders / 2)
      if (this.#freeFolders === 0 || !(hasRoom || bytes >= largeBytes)) return undefined
      this.#freeFolders--
    }
    const folder = new Folder(key.toString('latin1', 0, length))
    parent.children ??= new Map()
    parent.children.set(hash, folder)
    owner.folders.push(folder)
    return folder
  }

  #addClient(client: Client, bytes: number): ClientEntry | undefined {
    const { host } = client
    const connections = (host && this.#connectionsByHost.get(host.id)) ?? 0
    if (host !== undefined && connections >= maxConnectionsPerHost) {
      return this.clients.get(host.id) ?? this.#addClient(host, bytes)
    }
    if (this.#hasFilled && bytes < largeBytes) {
      this.#sample = (Math.imul(this.#sample, 1_664_525) + 1_013_904_223) & 0x3fff_ffff
      if (this.#sample >= 0x4000_0000 / sampleRate) return undefined
    }
    if (this.clients.size >= maxClients) this.#evict()
    if (host !== undefined) this.#connectionsByHost.set(host.id, connections + 1)
    const entry = new ClientEntry(client, this.#missed)
    this.clients.set(client.id, entry)
    return entry
  }

  /**
   * Keeps the largest clients by each measure. As in Space-Saving, a client is ranked as if it had
   * all that it may have missed, so that a steady newcomer overtakes the earlier ones.
   */
  #evict(): void {
    this.#hasFilled = true
    this.version = this.#nextVersion()
    const entries = [...this.clients.values()]
    const totals = entries.map(({ folders }) => sumOf(folders.map(({ activity }) => activity)))
    const isKept = new Uint8Array(entries.length)
    this.#missed = measures.map((measure, which) => {
      const ranks = new Float64Array(entries.length)
      entries.forEach(({ missed }, at) => {
        ranks[at] = measure(totals[at] as Activity) + (missed[which] as number)
      })
      const threshold = ranks
        .slice()
        .sort()
        .at(-keptPerMeasure - 1) as number
      ranks.forEach((rank, at) => {
        if (rank > threshold) isKept[at] = 1
      })
      return Math.max(threshold, this.#missed[which] as number)
    })
    entries.forEach((entry, at) => {
      if (isKept[at]) return
      addTo(this.others.activity, totals[at] as Activity)
      this.#freeFolders += Math.max(0, entry.folders.length - 1 - ownFolders)
      this.clients.delete(entry.client.id)
    })
    for (const [hostId, connections] of this.#connectionsByHost) {
      // A host that has reached its limit keeps it for as long as it is in the sketch.
      if (connections < maxConnectionsPerHost || !this.clients.has(hostId)) {
        this.#connectionsByHost.delete(hostId)
      }
    }
  }
}
