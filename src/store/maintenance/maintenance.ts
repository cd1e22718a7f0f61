import { createHash } from 'node:crypto'
import { abortable } from '../../base/cancel-signal.js'
import { MetastoreError } from '../../base/errors.js'
import { etcdStorageVersion, minorVersionOf } from '../../base/version.js'
import type { RaftNode } from '../../consensus/driver/index.js'
import {
  AlarmAction,
  AlarmRequest,
  AlarmResponse,
  AlarmType,
  DowngradeAction,
  DowngradeRequest,
  DowngradeResponse,
  HashKVRequest,
  HashKVResponse,
  HashResponse,
  SnapshotResponse,
} from '../../wire/index.js'
import { encodeSnapshot } from '../backup/index.js'
import type { Engine } from '../engine/index.js'
import type { Members, MemberVersions } from '../membership/members.js'
import { type Compaction, downgradeTarget, type Pause, type StateHash } from '../mvcc/index.js'
import type { Proposer } from '../proposer.js'
import type { Headers, ReplicatedState } from '../replicated-state.js'
import type { CallOptions } from '../store.js'

export interface AlarmsParts {
  readonly state: ReplicatedState
  readonly node: Pick<RaftNode, 'readIndex'>
  readonly headers: Headers
  readonly proposer: Proposer
}

const knownActions: readonly number[] = Object.values(AlarmAction)
const knownKinds: readonly number[] = Object.values(AlarmType)

/** Lists, raises and clears alarms on request. */
export class Alarms {
  readonly #parts: AlarmsParts

  constructor(parts: AlarmsParts) {
    this.#parts = parts
  }

  /** See {@link Store.alarm}. */
  async alarm(init: Partial<AlarmRequest>, options?: CallOptions): Promise<AlarmResponse> {
    const request = AlarmRequest.create(init)
    check(request)
    if (request.action !== AlarmAction.GET) {
      return this.#parts.proposer.propose({ alarm: request }, options)
    }
    await this.#parts.node.readIndex(options)
    const alarms = this.#parts.state.keyValues.alarms.list(request.alarm)
    return AlarmResponse.create({ header: this.#parts.headers.now(), alarms })
  }
}

function check({ action, alarm }: AlarmRequest): void {
  if (!knownActions.includes(action)) {
    const message = `unknown alarm action ${action}: expected GET (0), ACTIVATE (1) or DEACTIVATE (2)`
    throw new MetastoreError('unknown-alarm', message)
  }
  if (!knownKinds.includes(alarm)) {
    const message = `unknown alarm ${alarm}: expected NONE (0), NOSPACE (1) or CORRUPT (2)`
    throw new MetastoreError('unknown-alarm', message)
  }
}

export interface DowngradesParts {
  readonly engine: Engine
  readonly node: Pick<RaftNode, 'readIndex'>
  readonly headers: Headers
  readonly proposer: Proposer
  readonly versions: MemberVersions
}

/** Matches versions such as 3.6, 3.6.0 or 3.6.0-rc.1+build. */
const versionFormat = /^(\d+)\.(\d+)(\.\d+(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?)?$/

/**
 * Records the operator's downgrade target. etcd uses it to prepare its data for older members;
 * metastore only reports it to clients.
 */
export class Downgrades {
  readonly #parts: DowngradesParts

  constructor(parts: DowngradesParts) {
    this.#parts = parts
  }

  /** The etcd API version that the cluster is being downgraded to, such as 3.6.0. */
  get target(): string | undefined {
    return downgradeTarget(this.#parts.engine)
  }

  /** See {@link Store.downgrade}. */
  async downgrade(
    init: Partial<DowngradeRequest>,
    options?: CallOptions,
  ): Promise<DowngradeResponse> {
    const { action, version } = DowngradeRequest.create(init)
    if (action === DowngradeAction.CANCEL) {
      await this.#setTarget('', options)
    } else if (action === DowngradeAction.VALIDATE || action === DowngradeAction.ENABLE) {
      const target = await this.#checkedTarget(version, options)
      if (action === DowngradeAction.ENABLE) await this.#setTarget(target, options)
    } else {
      throw new MetastoreError('unknown-method')
    }
    const { headers, versions } = this.#parts
    const cluster = versions.cluster?.replace(/\.\d+$/, '') ?? ''
    return DowngradeResponse.create({ header: headers.now(), version: cluster })
  }

  async #setTarget(targetVersion: string, options: CallOptions | undefined): Promise<void> {
    await this.#parts.proposer.propose({ setDowngrade: { targetVersion } }, options)
  }

  /** @throws MetastoreError as {@link Store.downgrade} */
  async #checkedTarget(version: string, options: CallOptions | undefined): Promise<string> {
    const [, major, minor] = versionFormat.exec(version) ?? []
    if (major === undefined) throw new MetastoreError('malformed-downgrade-version')
    await this.#parts.node.readIndex(options)
    const { cluster } = this.#parts.versions
    if (cluster === undefined) throw new MetastoreError('no-cluster-version')
    if (minorVersionOf(cluster) !== `${Number(major)}.${Number(minor) + 1}.0`) {
      throw new MetastoreError('invalid-downgrade-version')
    }
    if (this.target !== undefined) throw new MetastoreError('downgrade-under-way')
    return `${Number(major)}.${Number(minor)}.0`
  }
}

export interface HashOptions extends CallOptions {
  /** Recompute the hash even if one is cached for this revision. */
  readonly bypassCache?: boolean
}

export interface HashesParts {
  readonly engine: Engine
  readonly state: ReplicatedState
  readonly node: RaftNode
  readonly headers: Headers
  /** Yields to the event loop. */
  readonly nextTurn: () => Promise<void>
  /** Pauses between steps of background work, for longer while writes are in flight. */
  readonly backgroundTurn: () => Promise<void>
}

/** Maximum concurrent hash requests. Each holds an engine view and some memory. */
const maxInFlight = 8
/** Number of compaction hashes to retain, as in etcd. */
const maxCompactions = 10
/** Larger stores are not hashed on compaction, to limit I/O. 2 GiB is etcd's default quota. */
const maxBytesAtCompaction = 2 * 1024 ** 3

/** Hashes this member's state incrementally, so that requests are not blocked. */
export class Hashes {
  readonly #parts: HashesParts
  readonly #inFlight = new Set<Promise<StateHash>>()
  /**
   * Hashes of recent compactions by ascending revision, computed before the compacted rows were
   * removed.
   */
  readonly #compactions = new Map<number, Promise<StateHash | undefined>>()
  #closed = false

  constructor(parts: HashesParts) {
    this.#parts = parts
    // As in etcd, compactions replayed at startup are not hashed.
    const indexAtStart = parts.node.lastIndex
    parts.state.onCompaction((compaction, index) => {
      if (index > indexAtStart) this.#hashCompaction(compaction)
    })
  }

  async hashKv(init: Partial<HashKVRequest>, options?: CallOptions): Promise<HashKVResponse> {
    const { revision } = HashKVRequest.create(init)
    const { state } = this.#parts
    return this.#hashAt(revision, options, (pause) =>
      state.keyValues.hashKeyValues(revision, pause),
    )
  }

  /**
   * Returns the hash that a compaction at this revision produced or would produce. HashKV is
   * unsuitable for comparing members: with no live keys, its result changes when the compaction is
   * applied, and the response does not show this.
   */
  comparableHash(asked: number, options?: HashOptions): Promise<HashKVResponse> {
    return this.#hashAt(asked, options, (pause) => {
      const { keyValues } = this.#parts.state
      const previousRevision = keyValues.compactedRevision
      const revision = asked > 0 ? asked : keyValues.revision
      if (revision > keyValues.revision) throw new MetastoreError('future-revision')
      if (revision < previousRevision) throw new MetastoreError('compacted')
      return keyValues.hashCompaction({ revision, previousRevision }, pause)
    })
  }

  /** Uses the cached compaction hash for this revision, if any. */
  async #hashAt(
    revision: number,
    options: HashOptions | undefined,
    compute: (pause: Pause) => Promise<StateHash>,
  ): Promise<HashKVResponse> {
    const compacted = options?.bypassCache === true ? undefined : this.#compactions.get(revision)
    const known = compacted && (await abortable(compacted, options?.signal))
    const { keyValues } = this.#parts.state
    const found = known ?? (await this.#run(options, compute))
    return HashKVResponse.create({
      header: this.#parts.headers.at(known === undefined ? found.revision : keyValues.revision),
      hash: found.hash,
      compactRevision: found.compactedRevision,
      hashRevision: found.hashRevision,
    })
  }

  async hash(options?: CallOptions): Promise<HashResponse> {
    const { keyValues } = this.#parts.state
    const found = await this.#run(options, (pause) => keyValues.hashAll(pause))
    return HashResponse.create({
      header: this.#parts.headers.at(found.revision),
      hash: found.hash,
    })
  }

  /** Aborts running hashes with `server-stopped` and waits for them. */
  async close(): Promise<void> {
    this.#closed = true
    await Promise.allSettled([...this.#inFlight, ...this.#compactions.values()])
    this.#compactions.clear()
  }

  async #run(
    { signal }: CallOptions = {},
    start: (pause: Pause) => Promise<StateHash>,
  ): Promise<StateHash> {
    if (this.#inFlight.size >= maxInFlight) throw new MetastoreError('too-many-requests')
    const running = start(async () => {
      await this.#parts.nextTurn()
      if (signal?.aborted) throw signal.reason
      if (this.#closed) throw new MetastoreError('server-stopped')
    })
    this.#inFlight.add(running)
    try {
      return await running
    } finally {
      this.#inFlight.delete(running)
    }
  }

  /**
   * Opens its view immediately, before the compacted rows are removed. Hashes are computed
   * serially.
   */
  #hashCompaction(compaction: Compaction): void {
    const { engine, state, backgroundTurn } = this.#parts
    const { revision } = compaction
    // In a request, revision 0 means the current revision.
    if (revision === 0) return
    const before = [...this.#compactions.values()].at(-1)
    const pause = async () => {
      await before
      await backgroundTurn()
      const isWanted = this.#compactions.has(revision) && !this.#closed
      const isTooLarge = engine.sizes().inUseBytes > maxBytesAtCompaction
      if (!isWanted || isTooLarge) throw new MetastoreError('request-canceled')
    }
    // On failure, HashKV recomputes the hash from the remaining rows and reports its own errors.
    const hash = state.keyValues.hashCompaction(compaction, pause).catch(() => {
      this.#compactions.delete(revision)
      return undefined
    })
    this.#compactions.set(revision, hash)
    const [oldest] = this.#compactions.keys()
    if (this.#compactions.size > maxCompactions) this.#compactions.delete(oldest as number)
  }
}

export interface SnapshotsParts {
  readonly state: ReplicatedState
  readonly members: Members
  readonly versions: MemberVersions
  /** Yields to the event loop. */
  readonly nextTurn: () => Promise<void>
}

/** Maximum concurrent snapshots. Each holds an engine view. */
const maxSnapshots = 4
const maxBlobBytes = 1024 * 1024

/** Creates backups in etcd's snapshot format. */
export class Snapshots {
  readonly #parts: SnapshotsParts
  #openCount = 0

  constructor(parts: SnapshotsParts) {
    this.#parts = parts
  }

  /** See {@link Store.snapshot}. */
  async *read({ signal }: CallOptions = {}): AsyncGenerator<SnapshotResponse, void> {
    if (this.#openCount >= maxSnapshots) throw new MetastoreError('too-many-requests')
    this.#openCount++
    const { state, members, versions, nextTurn } = this.#parts
    const contents = state.keyValues.capture(async () => {
      await nextTurn()
      if (signal?.aborted) throw signal.reason
    })
    try {
      const { appliedIndex, appliedTerm } = contents
      const { sizeBytes, pieces } = encodeSnapshot(contents, {
        appliedIndex,
        appliedTerm,
        members: members.list(),
        clusterVersion: versions.cluster,
        storageVersion: etcdStorageVersion,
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
