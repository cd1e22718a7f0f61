import { FairBudget } from '../../src/base/budgets/fair-budget.js'
import { BodyBudget } from '../../src/net/rpc/requests/body-budget.js'
import { RequestBody } from '../../src/net/rpc/requests/request-body.js'
import { SimulatedClock } from '../sim/simulated-clock.js'

export function tinyBodyBudget(bytes: number, maxUnreservedBytes = 10_000_000) {
  const clock = new SimulatedClock()
  const budget = new BodyBudget({ memory: new FairBudget(bytes), clock, maxUnreservedBytes })
  return { budget, clock }
}

/** A `RequestLimits.openBody` that charges every request to `client`. */
export function bodyOpener(budget: BodyBudget, client: string | undefined) {
  return ({ peer }, listener) => new RequestBody(budget, { ...listener, peer, client })
}
