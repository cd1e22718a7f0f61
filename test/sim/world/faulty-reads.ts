import { classifyIoError, readFailure, systemCodeOf } from '../../../src/base/disk/io-errors.js'
import { messageOf } from '../../../src/base/errors/errors.js'
import type { Random } from '../../../src/base/random.js'
import type { EngineView, Row, RowRange, RowScan } from '../../../src/store/engine/index.js'
import { isChangeRow } from '../../../src/store/mvcc/rows/rows.js'
import { skippingScan } from '../../support/skipping-view.js'
import { failed } from '../simulated-disk.js'
import { SimulatedEngine } from './engine.js'

const resourceErrors = ['EMFILE', 'ENFILE', 'ENOMEM', 'EACCES'] as const

/** Describes how an engine's reads currently fail. */
export interface ReadFault {
  readonly random: Random
  /** Whether lookups fail, in addition to scans skipping rows. */
  readonly failsLookups: boolean
}

export function resourceError(random: Random, path: string): Error {
  return failed(resourceErrors[random.below(resourceErrors.length)] as string, path)
}

/** Whether an injected fault explains the error. It never explains corruption. */
export function isReadFault(error: unknown): boolean {
  if (classifyIoError(error) === 'corruption') return false
  const text = `${systemCodeOf(error)} ${messageOf(error)}`
  return [...resourceErrors, 'a scan skipped'].some((cause) => text.includes(cause))
}

/** An engine that cannot open some of its tables while `fault` returns a value. */
export class FaultyReadEngine extends SimulatedEngine {
  fault: () => ReadFault | undefined = () => undefined

  override view(): EngineView {
    const view = super.view()
    return {
      get: (key) => this.lookUp(() => view.get(key)),
      getMany: (keys) => this.lookUp(() => view.getMany(keys)),
      scan: (range) => this.skipRows(view.scan(range), range),
      close: () => view.close(),
      [Symbol.dispose]: () => view.close(),
    }
  }

  private lookUp<Found>(read: () => Found): Found {
    const fault = this.fault()
    if (!fault?.failsLookups || fault.random.below(4) > 0) return read()
    throw readFailure(resourceError(fault.random, 'a table'))
  }

  /** Skips a run of rows. As in LevelDB, the scan reports this only at its end, or not at all. */
  private skipRows(scan: RowScan, range: RowRange): RowScan {
    const random = this.fault()?.random
    if (random === undefined || random.below(2) === 0) return scan
    const first = random.below(1 << random.below(8))
    const end = first + 1 + random.below(8)
    let position = 0
    let mustReport = false
    const skips = (row: Row) => {
      const isSkipped = position >= first && position < end
      position++
      mustReport ||= isSkipped && !isChecked(row, range)
      return isSkipped
    }
    return skippingScan(scan, skips, () => {
      if (mustReport) throw readFailure(resourceError(random, 'a table'))
    })
  }
}

/** Member records and scans at startup rely on the error at the end: see src/store/mvcc/README.md. */
function isChecked({ key }: Row, { priority }: RowRange): boolean {
  if (priority === 'background') return !/^[nx]/.test(key)
  return priority !== 'start' && isChangeRow(key)
}
