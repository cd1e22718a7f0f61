import { MetastoreError } from '../../../base/errors/errors.js'
import type { ReadyLoop } from '../../../consensus/driver/ready-loop.js'
import type { MemberId, Raft } from '../../../consensus/raft/index.js'
import type { WriteStall } from '../../../consensus/wal/write-stall.js'
import type { Records } from '../records/records.js'
import { decodeBatchRequest, serveBatches } from '../recovery/batch-requests.js'
import { abandonedHistory, type Integrity } from '../recovery/integrity.js'
import { decodeReportRequest, encodeReport } from '../recovery/replica-reports.js'
import { handleReplicaRequest } from './catch-up.js'
import type { ReplicaPeers } from './replica-peers.js'
import type { ReplicaState } from './replica-state.js'

interface RepairEndpointOptions {
  readonly raft: Pick<Raft, 'term'>
  readonly loop: Pick<ReadyLoop, 'guard' | 'run'>
  readonly state: Pick<ReplicaState, 'isStopped'>
  readonly records: Records
  readonly integrity: Pick<Integrity, 'isAbandonedBy' | 'enterTerm' | 'report'>
  readonly peers: Pick<ReplicaPeers, 'gone' | 'leaderGone'>
  readonly stall: Pick<WriteStall, 'error'>
  /** Resolves when everything written so far is durable. */
  readonly sync: () => Promise<void>
  readonly onDamage: (reason: string) => void
}

/** Serves the requests of replicas that are being repaired, rebuilt or brought up to date. */
export class RepairEndpoint {
  readonly #options: RepairEndpointOptions

  constructor(options: RepairEndpointOptions) {
    this.#options = options
  }

  async handle(from: MemberId, bytes: Buffer): Promise<Buffer> {
    const { raft, loop, state, records, integrity, peers, stall, sync, onDamage } = this.#options
    const wanted = decodeBatchRequest(bytes)
    if (wanted !== undefined) return serveBatches(wanted, { records, term: raft.term })
    const request = decodeReportRequest(bytes)
    if (request === undefined) return handleReplicaRequest(bytes, records)
    const { kind, term } = request
    if (kind === 'fence' && integrity.isAbandonedBy(term)) onDamage(abandonedHistory)
    if (kind === 'damaged') peers.gone(from)
    if (kind === 'fence' || kind === 'seed') {
      loop.guard(() => {
        if (integrity.enterTerm(request, from)) peers.leaderGone()
        loop.run()
      })
      if (!state.isStopped) await sync()
    }
    if (state.isStopped || stall.error !== undefined) throw new MetastoreError('server-stopped')
    return encodeReport(integrity.report(records.endOffset))
  }
}
