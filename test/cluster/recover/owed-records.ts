import { readdirSync, rmSync } from 'node:fs'
import { expect } from 'vitest'
import { openTarget } from '../../../src/archive/target/index.js'
import { archivedRecords } from '../../support/archived-records.js'
import { variablesOf } from '../../support/init-cluster.js'
import { type Operator, patience } from '../bystanders/operator.js'

export const recordText = 'paid-order'
const recordsPerRound = 10

/** Topics, and the records that must survive whatever a test does to their cluster. */
export class OwedRecords {
  readonly #operator: Operator
  /** The arguments that select each partition. */
  readonly #partitions: string[] = []
  readonly #rounds: number[] = []
  #nextRound = 0

  private constructor(operator: Operator) {
    this.#operator = operator
  }

  /**
   * Creates the topics, and appends a first round.
   * @param topics The number of replicas, by topic name.
   */
  static async create(
    operator: Operator,
    topics: Record<string, number> = { single: 1, replicated: 3 },
    partitions = 3,
  ): Promise<OwedRecords> {
    const records = new OwedRecords(operator)
    for (const [name, replicas] of Object.entries(topics)) {
      await operator.run(`topic create ${name} --partitions ${partitions} --replicas ${replicas}`)
      for (let at = 0; at < partitions; at++) records.#partitions.push(`${name} --partition ${at}`)
    }
    await records.append()
    return records
  }

  /** Appends a round of new records to every partition. */
  async append(): Promise<void> {
    const round = this.#nextRound++
    for (const [at, partition] of this.#partitions.entries())
      await this.#operator.run(`topic append ${partition} ${recordsOf(at, round).join(' ')}`)
    this.#rounds.push(round)
  }

  /** The later rounds must not return. */
  keepRounds(count: number): void {
    this.#rounds.length = count
  }

  /** Waits until the backup has every record, and `status` says so. */
  async archived(): Promise<void> {
    const { backupUrl, path } = this.#operator.folders
    const keyFile = variablesOf(path('admin/env')).METASTORE_BACKUP_KEY_FILE
    const target = await openTarget(backupUrl, { keyFile })
    const count = this.#partitions.length * this.#rounds.length * recordsPerRound
    await expect.poll(() => archivedRecords(target), patience).toBe(count)
    await expect
      .poll(() => this.#operator.folders.as('admin', 'status'), patience)
      .toContain('up to date')
  }

  /** Leaves the members' disks as the only source. */
  deleteArchived(): void {
    const folder = `${this.#operator.folders.backupUrl}/continuous`
    const runs = readdirSync(folder).filter((name) => name.includes('-records-'))
    expect(runs).not.toEqual([])
    for (const run of runs) rmSync(`${folder}/${run}`, { recursive: true })
  }

  /** A partition may be unavailable for a while, but the first read that succeeds must be complete. */
  async expectKept(): Promise<void> {
    for (const [at, partition] of this.#partitions.entries()) {
      let text = ''
      const read = async () => {
        text = await this.#operator.run(`topic read ${partition} --from 0`)
        return text
      }
      await expect.poll(read, patience).toBeDefined()
      const lines = text.trim().split('\n')
      expect(lines, partition).toEqual(this.#rounds.flatMap((round) => recordsOf(at, round)))
    }
  }

  /** Also expects each partition to take new records. */
  async expectContinued(): Promise<void> {
    await this.expectKept()
    await this.append()
    await this.expectKept()
  }
}

function recordsOf(partition: number, round: number): string[] {
  return Array.from(
    { length: recordsPerRound },
    (_, at) => `${recordText}-${partition}-${round}-${at}`,
  )
}
