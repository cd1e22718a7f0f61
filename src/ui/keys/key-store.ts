import { type Bytes, fromBase64, toBase64 } from '../base/bytes.js'
import type { Header, KeyValue, RangeResponse } from '../base/messages.js'
import { inPlainWords } from '../base/plain-words.js'
import type { Server } from '../base/server.js'
import type { RevisionInfo } from '../history/revision-info.js'

/** A current or past version of a key. */
export interface Version {
  readonly value: Bytes
  /** 0 if the key does not exist. */
  readonly modRevision: string
  readonly createRevision: string
  readonly version: string
  /** 0 if the key has no lease. */
  readonly lease: string
}

export const absent: Version = {
  value: '',
  modRevision: '0',
  createRevision: '0',
  version: '0',
  lease: '0',
}

function versionOf(kv: KeyValue | undefined): Version {
  if (kv === undefined) return absent
  return {
    value: fromBase64(kv.value),
    modRevision: kv.mod_revision,
    createRevision: kv.create_revision,
    version: kv.version,
    lease: kv.lease ?? '0',
  }
}

export interface Change {
  readonly key: Bytes
  readonly revision: string
  /** Undefined if the key was deleted. */
  readonly put: Version | undefined
  readonly info: RevisionInfo | undefined
  /** This is the last listed change of a revision that has too many to list. */
  readonly endsTruncatedRevision: boolean
}

export interface Changes {
  readonly changes: readonly Change[]
  /** The store's revision when they were read. */
  readonly readAt: number
  /** Cursor for older changes, if any remain. */
  readonly nextBefore: string | undefined
}

/** Returns changes, newest first. */
export async function readChanges(server: Server, request: object): Promise<Changes> {
  const {
    header,
    events = [],
    infos = [],
    next_before,
    truncated = false,
  } = await server.call<{
    header: Header
    infos?: RevisionInfo[]
    events?: { type?: string; kv: KeyValue }[]
    next_before?: string
    truncated?: boolean
  }>('metastore/history/list', request)
  const infoAt = new Map(infos.map((info) => [info.revision, info]))
  const changes = events.map(({ type, kv }, at) => ({
    key: fromBase64(kv.key),
    revision: kv.mod_revision,
    put: type === 'DELETE' ? undefined : versionOf(kv),
    info: infoAt.get(kv.mod_revision),
    endsTruncatedRevision: truncated && at === events.length - 1,
  }))
  return { changes, readAt: Number(header.revision), nextBefore: next_before }
}

/** Reads the current version, or the one at `revision`. */
export async function readKey(server: Server, key: Bytes, revision = 0): Promise<Version> {
  const { kvs } = await server.call<RangeResponse>('kv/range', { key: toBase64(key), revision })
  return versionOf(kvs?.[0])
}

export type Versions = ReadonlyMap<Bytes, Version>

/** Reads the current versions at one revision. */
export async function readKeys(server: Server, keys: readonly Bytes[]): Promise<Versions> {
  if (keys.length === 0) return new Map()
  return versionsOf(keys, await server.call('kv/txn', { success: keys.map(rangeOf) }))
}

export interface Write {
  readonly key: Bytes
  readonly value: Bytes
  /** The version to replace. An existing key keeps its lease. */
  readonly seen: Version
  /** The lease with which a deleted key is re-created. */
  readonly formerLease: string
}

/**
 * Writes all keys in one revision and returns their new versions, or undefined if any has changed.
 * @throws CallError, see {@link isLeaseGone}
 */
export async function writeKeys(
  server: Server,
  writes: readonly Write[],
): Promise<Versions | undefined> {
  const keys = writes.map(({ key }) => key)
  const response = await server.call<TxnResponse>('kv/txn', {
    compare: writes.map(({ key, seen }) => isUnchanged(key, seen)),
    success: [...writes.map(putOf), ...keys.map(rangeOf)],
  })
  return response.succeeded ? versionsOf(keys, response) : undefined
}

/** {@link writeKeys} for one key. */
export async function writeKey(
  server: Server,
  key: Bytes,
  value: Bytes,
  seen: Version,
  formerLease: string,
): Promise<Version | undefined> {
  return (await writeKeys(server, [{ key, value, seen, formerLease }]))?.get(key)
}

export function isLeaseGone(error: unknown): boolean {
  return (error as Error).message === inPlainWords('requested lease not found')
}

export async function deleteKey(server: Server, key: Bytes, seen: Version): Promise<boolean> {
  const deletion = { request_delete_range: { key: toBase64(key) } }
  const request = { compare: [isUnchanged(key, seen)], success: [deletion] }
  return (await server.call<TxnResponse>('kv/txn', request)).succeeded ?? false
}

interface TxnResponse {
  readonly succeeded?: boolean
  readonly responses?: readonly { readonly response_range?: RangeResponse }[]
}

function isUnchanged(key: Bytes, { modRevision }: Version): object {
  return { key: toBase64(key), target: 'MOD', result: 'EQUAL', mod_revision: modRevision }
}

function putOf({ key, value, seen, formerLease }: Write): object {
  const lease =
    seen.modRevision === '0' ? { lease: formerLease } : { ignore_lease: seen.lease !== '0' }
  return { request_put: { key: toBase64(key), value: toBase64(value), ...lease } }
}

function rangeOf(key: Bytes): object {
  return { request_range: { key: toBase64(key) } }
}

/** The transaction must end with a range for each key. */
function versionsOf(keys: readonly Bytes[], { responses = [] }: TxnResponse): Versions {
  const ranges = responses.slice(-keys.length)
  return new Map(keys.map((key, at) => [key, versionOf(ranges[at]?.response_range?.kvs?.[0])]))
}
