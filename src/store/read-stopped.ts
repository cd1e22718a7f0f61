import { program } from '../base/caller.js'
import type { ByteString } from '../base/encoding/bytes.js'
import { type LogPosition, type NodeStorage, readStoredLog } from '../consensus/driver/index.js'
import { reservedSpan } from '../domain/keys/reserved-keys.js'
import { Command, type KeyValue, RangeRequest } from '../wire/index.js'
import type { EngineView, ReplaceableEngine } from './engine/index.js'
import type { AppliedPosition } from './maintenance/applied-log.js'
import { recordedAncestry } from './membership/ancestry-record.js'
import { type BootstrapRecord, recordedBootstrap } from './membership/bootstrap-record.js'
import { type MemberInfo, Members, type StaticMember } from './membership/members.js'
import { type AuthContents, specOf, withRemovedNames } from './mvcc/index.js'
import { ReplicatedState } from './replicated-state.js'
import { type TermStart, TermStarts } from './term-starts.js'

export interface StoppedStoreOptions {
  /** The caller closes it. */
  readonly engine: ReplaceableEngine
  readonly storage: NodeStorage
  readonly clusterId: bigint
  readonly memberId: bigint
  readonly initialMembers: readonly StaticMember[]
  readonly pause: () => Promise<void>
}

/** What a store would hold if its whole log were committed, as forcing a new cluster does. */
export interface StoppedStore {
  readonly end: AppliedPosition
  readonly committed: AppliedPosition
  /** No later entry changes keys, leases, users or roles. */
  readonly lastWrite: LogPosition
  /** The first entry of each term, in the part of the log that was read. */
  readonly terms: readonly TermStart[]
  readonly members: readonly MemberInfo[]
  readonly committedVoters: readonly bigint[]
  readonly bootstrap: BootstrapRecord | undefined
  readonly ancestry: string
  readonly hasTopics: boolean
  readonly topicMetadata: readonly KeyValue[]
  readonly auth: AuthContents
  readonly hasLeases: boolean
  readonly lastGap: { readonly last: number; readonly next: number } | undefined
}

/**
 * Replays a stopped member's log in memory. Returns undefined if the log is empty.
 * @throws MetastoreError `log-corrupt`, `data-corrupt`
 */
export async function readStoppedStore(
  options: StoppedStoreOptions,
): Promise<StoppedStore | undefined> {
  const { clusterId: groupId, memberId, initialMembers: staticMembers, pause } = options
  const engine = options.engine.kind === 'memory' ? options.engine : withoutWrites(options.engine)
  const stateMachine = await ReplicatedState.open(engine, { pause })
  const log = await readStoredLog({ stateMachine, groupId, memberId }, options.storage)
  if (log === undefined) return undefined
  const state = stateMachine.keyValues
  let end = {
    index: state.appliedIndex,
    term: state.appliedTerm,
    revision: state.revision,
    timeMs: state.lastTimeMs,
  }
  const committedVoters = log.committedConfiguration.voters
  // The stored commit index lags, and a sole voter needs nobody to commit.
  const isSoleVoter = committedVoters.length === 1 && committedVoters[0] === memberId
  let committed = end
  let lastWrite = log.previous
  const terms = new TermStarts(log.previous)
  for (const { index, term, payload } of log.entries) {
    const command = payload.length === 0 ? undefined : Command.decode(payload)
    const spec = command && specOf(command)
    if (spec?.revision || spec?.changesLeasesOrAuth) lastWrite = { index, term }
    terms.add({ index, term }, payload)
    if (index <= end.index) continue
    const outcome = await state.apply(index, term, command, false)
    end = { index, term, revision: outcome?.revision ?? end.revision, timeMs: state.lastTimeMs }
    if (isSoleVoter || index <= log.commit) committed = end
  }
  if (end.index === 0) return undefined
  state.commit()
  const members = new Members({
    engine,
    configuration: () => log.configuration,
    staticMembers,
  }).list()
  const hasTopics = state.reservation.isReserved
  const reserved = RangeRequest.create({ key: reservedSpan.start, rangeEnd: reservedSpan.end })
  return {
    end,
    committed,
    lastWrite,
    terms: terms.list,
    members,
    committedVoters,
    bootstrap: recordedBootstrap(engine),
    ancestry: recordedAncestry(engine),
    hasTopics,
    topicMetadata: hasTopics ? (await stateMachine.readsOf(program).range(reserved)).keyValues : [],
    auth: withRemovedNames(state.auth.contents, engine),
    hasLeases: state.leases.size > 0,
    lastGap: state.gaps.latest,
  }
}

/** Keeps commits in memory. Scans do not see them, so commit once, after the last entry. */
function withoutWrites(engine: ReplaceableEngine): ReplaceableEngine {
  const rows = new Map<ByteString, Buffer | undefined>()
  const unsupported = () => Promise.reject(new Error('the engine is read-only'))
  return {
    kind: engine.kind,
    durablePosition: engine.durablePosition,
    failure: undefined,
    congested: false,
    get: (key) => (rows.has(key) ? rows.get(key) : engine.get(key)),
    view: () => withRows(engine.view(), rows),
    sizes: () => engine.sizes(),
    commit: (changes) => {
      for (const [key, value] of changes) rows.set(key, value)
    },
    onDurable: () => {},
    onFailure: () => {},
    flush: async () => {},
    close: async () => {},
    reclaim: unsupported,
    replacement: unsupported,
    replaceBy: unsupported,
  }
}

function withRows(view: EngineView, rows: ReadonlyMap<ByteString, Buffer | undefined>): EngineView {
  if (rows.size === 0) return view
  const get = (key: ByteString) => (rows.has(key) ? rows.get(key) : view.get(key))
  return {
    get,
    getMany: (keys) => keys.map(get),
    scan: (range) => view.scan(range),
    close: () => view.close(),
    [Symbol.dispose]: () => view.close(),
  }
}
