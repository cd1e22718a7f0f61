import type { ReplicatedStore } from '../../store/index.js'
import type { PeerCluster, PeerClusterRequest, PeerHistory } from '../../wire/index.js'
import type { ClusterMember } from '../data-directory/member-identity.js'
import type { IdentifiedStartup } from '../startup.js'
import type { CallerCertificate } from './caller-certificate.js'
import type { Located } from './user-certificates.js'

export interface JoinRequest extends PeerClusterRequest {
  readonly certificate: CallerCertificate | undefined
  /** Whether the cluster that is asked began with restored data. */
  readonly isClusterRestored: boolean
}

/** The former members that the latest recovery has not given up. */
export interface AwaitedMachines {
  /** These may join. */
  readonly absent: readonly Located[]
  /** These may report writes that the cluster lacks. */
  readonly mayReport: readonly Located[]
}

/** What recovery adds to a member's responses to its peers. */
export interface PeerExtras {
  /**
   * Returns the whole response while a recovery keeps the member out of any cluster.
   * @param isListed whether the member is in its own store's member list
   */
  readonly describeWaiting: (
    startup: IdentifiedStartup,
    request: PeerClusterRequest,
    isListed: boolean,
  ) => PeerCluster | undefined
  /** Returns where the member's data comes from, and where it ends. */
  readonly describeData: (
    startup: IdentifiedStartup,
    request: PeerClusterRequest,
    store: ReplicatedStore,
    members: PeerHistory['members'],
  ) => Promise<Pick<PeerCluster, 'history' | 'lineages' | 'recovery'>>
  /** Adds a member that has no predecessor to replace, if the cluster expects it, and returns its ID. */
  readonly readmit: (
    startup: IdentifiedStartup,
    store: ReplicatedStore,
    request: JoinRequest,
  ) => Promise<bigint | undefined>
  /** @throws MetastoreError `permission-denied` if the request may come from a removed member's machine */
  readonly requireNotRemoved: (store: ReplicatedStore, request: JoinRequest) => Promise<void>
  readonly awaitedMachines: (store: ReplicatedStore) => AwaitedMachines
  /** Whether it is a removed member's, and neither one of `members` nor an awaited one could have it. */
  readonly isRemovedCertificate: (
    store: ReplicatedStore,
    members: readonly ClusterMember[],
    certificate: CallerCertificate,
  ) => boolean
}
