import { FairBudget } from '../../src/base/budgets/fair-budget.js'
import { BodyBudget } from '../../src/net/rpc/body-budget.js'
import { SimulatedClock } from '../sim/simulated-clock.js'

export function tinyBodyBudget(bytes: number, maxUnreservedBytes = 10_000_000) {
  const clock = new SimulatedClock()
  const budget = new BodyBudget({ memory: new FairBudget(bytes), clock, maxUnreservedBytes })
  return { budget, clock }
}
