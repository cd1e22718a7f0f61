import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import type { FileSystem } from '../../../base/disk/file-system.js'
import type { Clock } from '../../../base/time/clock.js'
import type { Transport } from '../../../consensus/driver/index.js'
import type { MemberId } from '../../../consensus/raft/index.js'
import type { RecordBatch } from '../records/record-store.js'
import type { Records } from '../records/records.js'
import type { Replica } from '../replica/replica.js'
import { type FetchFailure, fetchBatches } from './batch-requests.js'
import { repairRecordFile } from './record-repair.js'
import { survey } from './replica-reports.js'

const timeoutMs = 5_000

interface RepairOptions {
  readonly memberId: MemberId
  readonly replica: Pick<Replica, 'state' | 'status' | 'beginRepair'>
  readonly fileSystem: FileSystem
  readonly clock: Clock
  readonly signal: CancelSignal
}

/**
 * Repairs a running replica's record files from any other replica. It keeps the Raft state, so it
 * needs no quorum, and replicas that are damaged in different places can repair each other.
 */
export class Repair {
  readonly #options: RepairOptions
  readonly #records: Records
  readonly #transport: Transport
  readonly #files = new Set<string>()
  /** Why a member that may have the last missing batch did not provide it. */
  #obstacle: FetchFailure | undefined

  constructor(options: RepairOptions) {
    this.#options = options
    const { records, transport } = options.replica.beginRepair()
    this.#records = records
    this.#transport = transport
  }

  get isDone(): boolean {
    return this.#files.size === 0
  }

  add(file: string): void {
    this.#files.add(file)
  }

  /** After `failed`, the replica must be replaced. Otherwise a later attempt may succeed. */
  async attempt(): Promise<'repaired' | 'failed' | FetchFailure> {
    const { fileSystem } = this.#options
    // Idle followers would otherwise keep waiting for this replica to lead.
    void survey(this.#others, { kind: 'damaged', term: 0 }, this.#request)
    for (const file of this.#files) {
      this.#obstacle = undefined
      const endOffset = this.#records.flushedOffset
      const fetch = (offset: number) => this.#fetch(offset)
      // Replacing the replica is also the remedy for a file that cannot be read or written.
      const repairing = repairRecordFile(file, { fileSystem, endOffset, fetch })
      if (!(await repairing.catch(() => false))) return this.#obstacle ?? 'failed'
      this.#files.delete(file)
    }
    return 'repaired'
  }

  get #others(): readonly MemberId[] {
    const { memberId, replica } = this.#options
    return replica.state.members.filter((id) => id !== memberId)
  }

  get #request() {
    const { clock, signal } = this.#options
    return { transport: this.#transport, clock, timeoutMs, signal }
  }

  async #fetch(offset: number): Promise<readonly RecordBatch[]> {
    // The file still holds removed records, but no replica serves them.
    if (offset < this.#records.firstOffset) return []
    const { term } = this.#options.replica.status()
    let obstacle: FetchFailure | undefined
    for (const member of this.#others) {
      const batches = await fetchBatches(member, { offset, term }, this.#request)
      if (typeof batches === 'string') obstacle = obstacle === 'silent' ? obstacle : batches
      else if (batches[0]?.baseOffset === offset) return batches
    }
    this.#obstacle = obstacle
    return []
  }
}
