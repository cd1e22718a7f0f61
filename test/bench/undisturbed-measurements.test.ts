import { describe, expect, test } from 'vitest'
import { StolenTime } from './stolen-time.js'
import { UndisturbedMeasurements } from './undisturbed-measurements.js'

/**
 * A hypervisor that steals the listed percentages of CPU time in sequence, and nothing afterwards.
 */
class Host {
  nowMs = 0
  readonly told: string[] = []
  #stolen = 0
  #spent = 0
  readonly #percentages: number[]

  constructor(percentages: readonly number[]) {
    this.#percentages = [...percentages]
  }

  pass(ms: number): void {
    const part = (this.#percentages.shift() ?? 0) / 100
    this.nowMs += ms
    this.#stolen += ms * part
    this.#spent += ms * (1 - part)
  }

  undisturbed(budgetMs: number): UndisturbedMeasurements {
    return new UndisturbedMeasurements(budgetMs, {
      keepCpusBusy: async () => this.pass(500),
      stolenTime: new StolenTime(() => `cpu ${this.#spent} 0 0 0 0 0 0 ${this.#stolen}`),
      nowMs: () => this.nowMs,
      betweenLooksMs: 0,
      log: (line) => this.told.push(line),
    })
  }
}

/** Returns a measurement that takes ten seconds and returns its run number. */
function rowOn(host: Host): () => Promise<number> {
  let measured = 0
  return async () => {
    host.pass(10_000)
    return ++measured
  }
}

describe('measurements on a virtual machine', () => {
  test('wait until CPU steal subsides', async () => {
    const host = new Host([60, 30])
    expect(await host.undisturbed(60_000).measure(rowOn(host))).toEqual({
      result: 1,
      stolenPart: 0,
    })
    expect(host.nowMs).toBe(3 * 500 + 10_000)
  })

  test('a row affected by CPU steal is measured again', async () => {
    const host = new Host([0, 40])
    expect(await host.undisturbed(60_000).measure(rowOn(host))).toMatchObject({ result: 2 })
    expect(host.told).toEqual(['40 % stolen: measured again'])
  })

  test('a row is measured at most four times, and the least disturbed run is used', async () => {
    const host = new Host([0, 40, 0, 20, 0, 30, 0, 50, 0, 1])
    const { result, stolenPart } = await host.undisturbed(600_000).measure(rowOn(host))
    expect(result).toBe(2)
    expect(stolenPart).toBeCloseTo(0.2)
    expect(host.told).toHaveLength(3)
  })

  test('all rows share one time budget', async () => {
    const host = new Host(Array(100).fill(50))
    const moments = host.undisturbed(15_000)
    expect((await moments.measure(rowOn(host))).stolenPart).toBeCloseTo(0.5)
    const fromMs = host.nowMs
    expect((await moments.measure(rowOn(host))).result).toBe(1)
    expect(host.nowMs - fromMs).toBe(10_000)
  })

  test('without a budget, there is no waiting or repetition', async () => {
    const host = new Host([90])
    expect(await host.undisturbed(0).measure(rowOn(host))).toMatchObject({ result: 1 })
    expect(host.nowMs).toBe(10_000)
  })
})
