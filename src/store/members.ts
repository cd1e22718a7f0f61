import { MetastoreError } from '../base/errors.js'
import { toHexId } from '../base/ids.js'
import { excerpt } from '../base/quoting.js'
import { isOlder, minorVersionOf } from '../base/version.js'
import type { Engine } from '../engine/index.js'
import {
  type CommandKind,
  clusterVersion,
  firstVersion,
  isRemovedMember,
  type Release,
  recordedMember,
} from '../mvcc/index.js'
import { type Configuration, membersOf } from '../node/index.js'
import { type Command, CommandHeader, Member } from '../wire/index.js'
import type { ReplicatedState } from './replicated-state.js'

/** A member of the cluster as it was founded. */
export interface StaticMember {
  readonly id: bigint
  readonly name: string
  readonly peerUrls: readonly string[]
}

/** What a member tells about itself. */
export interface MemberAttributes extends StaticMember {
  readonly clientUrls: readonly string[]
}

/**
 * A member of the cluster. Its name is empty and it has no client URLs until it has started for the first time.
 */
export interface MemberInfo extends MemberAttributes {
  readonly isLearner: boolean
  /** The member whose place it takes as soon as it has caught up. */
  readonly replaces?: bigint
}

/** The member as etcd's API has it. */
export function wireMember({ id, name, peerUrls, clientUrls, isLearner }: MemberInfo): Member {
  const urls = { peerUrls: [...peerUrls], clientUrls: [...clientUrls] }
  return Member.create({ id, name, ...urls, isLearner })
}

/** @internal */
export interface MembersParts {
  readonly engine: Engine
  readonly configuration: () => Configuration
  /** Used for founders that have not published their name and URLs yet. */
  readonly staticMembers: readonly StaticMember[]
}

/**
 * The members of the cluster: ids from the Raft configuration, the rest from the record that changes with it, and from
 * what each member has published.
 * @internal
 */
export class Members {
  readonly #parts: MembersParts

  constructor(parts: MembersParts) {
    this.#parts = parts
  }

  /** As applied here, by id. */
  list(): MemberInfo[] {
    const configuration = this.#parts.configuration()
    const { learners } = configuration
    const ids = membersOf(configuration).filter((id) => !this.isRemoved(id))
    ids.sort((left, right) => (left < right ? -1 : 1))
    return ids.map((id) => ({ ...this.#attributesOf(id), isLearner: learners.includes(id) }))
  }

  /** Whether there was such a member that is none any more. Its id never comes back. */
  isRemoved(id: bigint): boolean {
    return isRemovedMember(this.#parts.engine, id)
  }

  /** @throws MetastoreError `bad-leader-transferee` unless the member has a vote */
  requireVoter(id: bigint): void {
    const { voters } = this.#parts.configuration()
    if (!voters.includes(id)) throw new MetastoreError('bad-leader-transferee')
  }

  #attributesOf(id: bigint): Omit<MemberInfo, 'isLearner'> {
    const founding = this.#parts.staticMembers.find((member) => member.id === id)
    const recorded = recordedMember(this.#parts.engine, id)
    if (recorded === undefined) return { id, name: '', peerUrls: [], ...founding, clientUrls: [] }
    const { peerUrls, clientUrls, replacedId } = recorded
    const name = recorded.name === '' ? (founding?.name ?? '') : recorded.name
    return {
      id,
      name,
      peerUrls,
      clientUrls,
      ...(replacedId === 0n ? {} : { replaces: replacedId }),
    }
  }
}

export interface MemberVersionsParts {
  readonly engine: Engine
  readonly state: ReplicatedState
  readonly configuration: () => Configuration
  readonly release: Release
}

/**
 * The versions that the members have published, and which commands all members therefore
 * understand.
 */
export class MemberVersions {
  readonly #parts: MemberVersionsParts
  /**
   * Kinds of commands that the first version of metastore does not understand, each with the
   * version that introduced it.
   */
  readonly #laterKinds: readonly (readonly [CommandKind, string])[]

  constructor(parts: MemberVersionsParts) {
    this.#parts = parts
    const kinds = Object.entries(parts.release.introducedIn) as [CommandKind, string][]
    this.#laterKinds = kinds.filter(([, version]) => isOlder(firstVersion, version))
  }

  /**
   * Writes into the header of a command which version of metastore it requires, unless every
   * version understands it. For a new field in an old kind of command, the caller has set that
   * version already.
   * @returns `not-capable` when some member may not understand the command; it must not be proposed
   *   then
   */
  refusalOf(command: Command): MetastoreError | undefined {
    for (const [kind, version] of this.#laterKinds) {
      if (command[kind] !== undefined) makeRequire(command, version)
    }
    const required = command.header?.requiredVersion
    if (required === undefined || required === '') return undefined
    // The state requires this version already, so members of earlier versions have stopped anyway.
    if (!isOlder(this.#parts.state.keyValues.requiredVersion, required)) return undefined
    const problem = this.#problemWith(required)
    if (problem === undefined) return undefined
    const message = `etcdserver: not capable: metastore ${required} is required on every member, but ${problem}`
    return new MetastoreError('not-capable', message)
  }

  /**
   * What etcd calls the cluster's version, such as 3.7.0; undefined: not all members have published
   * theirs yet.
   */
  get cluster(): string | undefined {
    return clusterVersion(this.#parts.engine)
  }

  /**
   * The cluster's version if it can be raised, because all members now have a higher one;
   * undefined: it stays.
   */
  get nextCluster(): string | undefined {
    let lowest: string | undefined
    for (const id of this.#members()) {
      const apiVersion = recordedMember(this.#parts.engine, id)?.apiVersion
      if (apiVersion === undefined || apiVersion === '') return undefined
      if (lowest === undefined || isOlder(apiVersion, lowest)) lowest = apiVersion
    }
    if (lowest === undefined) return undefined
    const next = minorVersionOf(lowest)
    return this.cluster === undefined || isOlder(this.cluster, next) ? next : undefined
  }

  #problemWith(required: string): string | undefined {
    for (const id of this.#members()) {
      const { name = '', version = '' } = recordedMember(this.#parts.engine, id) ?? {}
      const member =
        name === '' ? `member ${toHexId(id)}` : `member ${excerpt(name)} (${toHexId(id)})`
      if (version === '') return `${member} has not published its version yet`
      if (isOlder(version, required)) return `${member} runs ${excerpt(version)}`
    }
    return undefined
  }

  #members(): readonly bigint[] {
    return membersOf(this.#parts.configuration())
  }
}

function makeRequire(command: Command, version: string): void {
  const { header } = command
  if (header !== undefined && !isOlder(header.requiredVersion, version)) return
  command.header = CommandHeader.create({ ...header, requiredVersion: version })
}
