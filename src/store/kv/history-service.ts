import type { Caller } from '../../base/caller.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { maxDateMs } from '../../base/time/point-in-time.js'
import {
  type DiffRequest,
  type DiffResponse,
  KeyInfoRequest,
  KeyInfoResponse,
  ListHistoryRequest,
  ListHistoryResponse,
  RangeRequest,
  ResolveTimeRequest,
  ResolveTimeResponse,
  RevisionInfo,
  type RevisionRequest,
  type RevisionResponse,
  type RollbackRequest,
  type RollbackResponse,
} from '../../wire/index.js'
import { permissionsForRange, type UncertainTime } from '../mvcc/index.js'
import { importKindVersion } from '../mvcc/release.js'
import type { TimeResolver } from '../stamps.js'
import type { CallerOptions, StoreHistory } from '../store.js'
import { HistoryList, type RevisionSpan, resuming } from './history-list.js'
import { checkKey } from './request-checks.js'
import { readRevisionContents } from './revision-contents.js'
import { diff, type RollbackParts, rollback } from './rollbacks.js'

const maxInfoKeys = 1000
const keysPerTurn = 100

/** Serves the history with its revision info, and enforces who may see what. */
export class HistoryService implements StoreHistory {
  readonly #parts: RollbackParts

  constructor(parts: RollbackParts) {
    this.#parts = parts
  }

  async list(
    init: Partial<ListHistoryRequest>,
    options: CallerOptions,
  ): Promise<ListHistoryResponse> {
    const request = ListHistoryRequest.create(init)
    checkKey(request.key)
    checkBounds(request)
    const { node, proposer, reads } = this.#parts
    await node.readIndex(options)
    if (request.sinceTimeMs > 0 || request.untilTimeMs > 0) await proposer.times.ready()
    return reads.page(() => this.#readPage(request, options), options)
  }

  async #readPage(
    request: ListHistoryRequest,
    options: CallerOptions,
  ): Promise<ListHistoryResponse> {
    const { state, headers } = this.#parts
    const { caller } = options
    state.keyValues.auth.require(caller, ...permissionsForRange(request))
    const header = headers.at(state.revision)
    const infoOf = (revision: number, key: Buffer) => this.#infoOf(revision, key, caller)
    const list = new HistoryList(this.#parts, request, options, resuming, infoOf)
    const page = await list.read(this.#spanOf(request))
    return ListHistoryResponse.create({ ...page, header })
  }

  diff(init: Partial<DiffRequest>, options: CallerOptions): Promise<DiffResponse> {
    return diff(this.#parts, init, options)
  }

  revision({ revision }: RevisionRequest, options: CallerOptions): Promise<RevisionResponse> {
    return readRevisionContents(this.#parts, revision, options)
  }

  rollback(init: Partial<RollbackRequest>, options: CallerOptions): Promise<RollbackResponse> {
    return rollback(this.#parts, init, options)
  }

  async info(init: Partial<KeyInfoRequest>, options: CallerOptions): Promise<KeyInfoResponse> {
    const { keys, withDeletions } = KeyInfoRequest.create(init)
    if (keys.length > maxInfoKeys) {
      const message = `too many keys: ${keys.length}, but the limit is ${maxInfoKeys}`
      throw new MetastoreError('request-too-large', message)
    }
    for (const key of keys) checkKey(key)
    const { state, node, headers, reads, versions } = this.#parts
    const { caller } = options
    await node.readIndex(options)
    state.keyValues.auth.require(caller, 'user')
    const { pause } = reads.turnsOf(options)
    const infos: RevisionInfo[] = []
    for (const key of keys) {
      if (infos.length % keysPerTurn === 0) await pause()
      const request = RangeRequest.create({ key, keysOnly: true })
      const [live] = (await state.readsOf(caller).range(request)).keyValues
      const revision = live?.modRevision ?? (withDeletions ? this.#lastChange(key) : 0)
      infos.push(revision > 0 ? this.#infoOf(revision, key, caller) : RevisionInfo.create())
    }
    // The next write starts the marking, if none has.
    const importsSince = versions.canRequire(importKindVersion)
      ? (state.keyValues.importsSince ?? state.revision + 1)
      : undefined
    return KeyInfoResponse.create({ header: headers.now(), infos, importsSince })
  }

  /** 0 if it has been compacted, however far this member's sweep is. */
  #lastChange(key: Buffer): number {
    const { keyValues } = this.#parts.state
    const revision = keyValues.lastChange(key, keyValues.revision)
    return revision >= keyValues.compactedRevision ? revision : 0
  }

  async resolve(
    init: Partial<ResolveTimeRequest>,
    options: CallerOptions,
  ): Promise<ResolveTimeResponse> {
    const { timeMs } = ResolveTimeRequest.create(init)
    if (!(timeMs > 0 && timeMs <= maxDateMs)) {
      const message = `invalid time: time_ms must be between 1 and ${maxDateMs}, but is ${timeMs}`
      throw new MetastoreError('invalid-revision', message)
    }
    const { state, node, headers, proposer } = this.#parts
    await node.readIndex(options)
    await proposer.times.ready()
    state.keyValues.auth.require(options.caller, 'user')
    return ResolveTimeResponse.create({
      header: headers.now(),
      revision: this.#revisionAt(timeMs, proposer.times.resolver()),
    })
  }

  #revisionAt(timeMs: number, times: TimeResolver): number {
    const { keyValues } = this.#parts.state
    const time = dateOf(timeMs)
    const revision = times.revisionAt(timeMs)
    if (typeof revision === 'object') throw this.#uncertainError(timeMs, revision)
    if (times.isFuture(timeMs)) {
      const message = `${time} is in the future: the cluster's time is ${dateOf(times.nowMs)}`
      throw new MetastoreError('future-revision', message)
    }
    if (typeof revision === 'number') return revision
    const { compactedRevision } = keyValues
    if (revision === 'unknown') {
      const message = `no revision is known for ${time}, because times were not yet recorded then; use a revision instead`
      throw new MetastoreError('time-not-recorded', message)
    }
    const oldestMs = keyValues.revisionInfo(compactedRevision)?.timeMs
    const written = oldestMs ? `, written at ${dateOf(oldestMs)}` : ''
    const message = `the history at ${time} has been compacted: the oldest revision is ${compactedRevision}${written}`
    throw new MetastoreError('compacted', message)
  }

  #uncertainError(timeMs: number, { before, last }: UncertainTime): MetastoreError {
    const { compactedRevision, revision } = this.#parts.state.keyValues
    const cause = `cannot resolve ${dateOf(timeMs)} to a revision, because the cluster's clock jumped around then`
    const advice =
      before >= compactedRevision
        ? `${before} (the last before the jump) or ${Math.min(last + 1, revision)}`
        : `${compactedRevision} (the oldest)`
    const message = `${cause}; use a revision instead, such as ${advice}`
    return new MetastoreError('time-not-recorded', message)
  }

  /** Narrows the scan. A time before the uncompacted, recorded history is left to the filter. */
  #spanOf(request: ListHistoryRequest): RevisionSpan {
    const { state, proposer } = this.#parts
    const { keyValues } = state
    const revisionAt = (timeMs: number) => {
      const revision = timeMs > 0 ? proposer.times.resolver().revisionAt(timeMs) : undefined
      if (typeof revision === 'object') throw this.#uncertainError(timeMs, revision)
      return typeof revision === 'number' ? revision : undefined
    }
    const { revision } = keyValues
    const { sinceRevision, sinceTimeMs, untilRevision, untilTimeMs } = request
    return {
      // Revision 1 is the empty store.
      first: Math.max(sinceRevision, revisionAt(sinceTimeMs) ?? 1) + 1,
      last: Math.min(untilRevision || revision, revisionAt(untilTimeMs) ?? revision),
    }
  }

  /** The caller must have checked the permission to read `key`. */
  #infoOf(revision: number, key: Buffer, caller: Caller): RevisionInfo {
    const { keyValues } = this.#parts.state
    const { auth } = keyValues
    const info = keyValues.revisionInfo(revision, key) ?? RevisionInfo.create({ revision })
    const isRoot =
      !auth.isEnabled || caller.bypassesAuth === true || auth.hasRole(caller.user, 'root')
    return isRoot ? info : RevisionInfo.create({ ...info, address: '' })
  }
}

const boundFields = [
  ['resumeAt', 'resume_at'],
  ['sinceRevision', 'since_revision'],
  ['sinceTimeMs', 'since_time_ms'],
  ['untilRevision', 'until_revision'],
  ['untilTimeMs', 'until_time_ms'],
] as const

function checkBounds(request: ListHistoryRequest): void {
  for (const [field, name] of boundFields) {
    if (request[field] >= 0) continue
    const message = `${name} must not be negative, but is ${request[field]}`
    throw new MetastoreError('invalid-revision', message)
  }
}

function dateOf(timeMs: number): string {
  return new Date(Math.min(timeMs, maxDateMs)).toISOString()
}
