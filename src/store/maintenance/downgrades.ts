import { MetastoreError } from '../../base/errors.js'
import { minorVersionOf } from '../../base/version.js'
import type { RaftNode } from '../../consensus/driver/index.js'
import { DowngradeAction, DowngradeRequest, DowngradeResponse } from '../../wire/index.js'
import type { Engine } from '../engine/index.js'
import type { MemberVersions } from '../membership/members.js'
import { downgradeTarget } from '../mvcc/index.js'
import type { Proposer } from '../proposer.js'
import type { Headers } from '../replicated-state.js'
import type { CallOptions } from '../store.js'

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
