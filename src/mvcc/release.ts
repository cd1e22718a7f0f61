import { MetastoreError } from '../base/errors.js'
import { etcdApiVersion, isOlder, metastoreVersion } from '../base/version.js'
import type { Engine } from '../engine/engine.js'
import type { Command } from '../wire/index.js'
import { clusterVersionRow, downgradeRow } from './rows/rows.js'

export type CommandKind = Exclude<keyof Command, 'header'>

/**
 * The versions of a program. They matter while members of different versions run in one cluster. `version` is
 * metastore's own: it decides which commands a member understands, and so which may be written to the log.
 * `apiVersion` is the version of etcd's API that it serves. Clients of etcd ask for it, and the lowest one of all
 * members is what etcd calls the cluster's version. Neither follows from the other.
 */
export interface Release {
  readonly version: string
  readonly apiVersion: string
  /** For each kind of command, the first version of metastore that knows it. */
  readonly introducedIn: Readonly<Record<CommandKind, string>>
}

/** The first version of all. Every member knows its commands. */
export const firstVersion = '0.1.0'

/** Once the state requires this version, a lease records the index of its grant, and an expiry names it. */
export const namedGrantsVersion = '0.1.1'

/** The first version that lets users write under `__metastore/` in a cluster without topics. */
export const userPrefixVersion = '0.2.0'

/**
 * This program. For a new kind of command, add a line with the version in package.json that will have it first.
 * The command is proposed only when every member has that version or a later one.
 */
export const thisRelease: Release = {
  version: metastoreVersion,
  apiVersion: etcdApiVersion,
  introducedIn: {
    put: firstVersion,
    deleteRange: firstVersion,
    txn: firstVersion,
    compaction: firstVersion,
    leaseGrant: firstVersion,
    leaseRevoke: firstVersion,
    leaseCheckpoint: firstVersion,
    publishMember: firstVersion,
    setClusterVersion: firstVersion,
    alarm: firstVersion,
    setDowngrade: firstVersion,
    setQuota: firstVersion,
    changeAuth: firstVersion,
    grantToken: firstVersion,
    changeMembers: firstVersion,
    stopCorruptMember: firstVersion,
  },
}

const kinds = Object.keys(thisRelease.introducedIn) as CommandKind[]

/** Undefined: this program does not know the kind of the command. */
export function kindOf(command: Command): CommandKind | undefined {
  return kinds.find((kind) => command[kind] !== undefined)
}

/** The level of etcd's API that all members serve, as applied here, such as 3.7.0; undefined: not set yet. */
export function clusterVersion(engine: Pick<Engine, 'get'>): string | undefined {
  return engine.get(clusterVersionRow)?.toString()
}

/** The earlier level of etcd's API that the cluster is to go down to, as applied here; undefined: it is not. */
export function downgradeTarget(engine: Pick<Engine, 'get'>): string | undefined {
  return engine.get(downgradeRow)?.toString()
}

/** @throws MetastoreError `program-too-old` */
export function requireVersion(version: string, required: string, what: string): void {
  if (!isOlder(version, required)) return
  const message = `${what} needs metastore ${required} or later, and this is ${version}`
  throw new MetastoreError('program-too-old', message)
}
